Pod::Spec.new do |s|
  s.name             = 'ParleyDevice'
  s.version          = '1.0.0'
  s.summary          = 'Background tasks and storage calls for the Parley SDK'
  s.license          = 'Apache-2.0'
  s.author           = 'Parley'
  s.homepage         = 'https://docs.expo.dev/modules/'
  s.platforms        = { :ios => '16.4' }
  s.swift_version    = '5.9'
  s.source           = { git: '' }
  s.static_framework = true
  s.source_files     = '*.swift'
  s.resource_bundles = { 'ParleyDevice_privacy' => ['PrivacyInfo.xcprivacy'] }
  s.dependency 'ExpoModulesCore'
  s.pod_target_xcconfig = { 'DEFINES_MODULE' => 'YES' }
end
