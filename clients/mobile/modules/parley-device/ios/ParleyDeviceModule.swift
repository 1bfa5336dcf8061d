import ExpoModulesCore
import UIKit

public final class ParleyDeviceModule: Module {
  // Accessed only on the main thread.
  private var task: UIBackgroundTaskIdentifier = .invalid

  public func definition() -> ModuleDefinition {
    Name("ParleyDevice")

    Function("beginBackgroundTask") {
      DispatchQueue.main.async { self.beginTask() }
    }

    Function("endBackgroundTask") {
      DispatchQueue.main.async { self.endTask() }
    }

    Function("excludeFromBackup") { (path: String) in
      let uri = path.hasPrefix("file:") ? URL(string: path) : nil
      var url = uri ?? URL(fileURLWithPath: path)
      var values = URLResourceValues()
      values.isExcludedFromBackup = true
      try url.setResourceValues(values)
    }

    // Sessions keep a reference to the shared cache, so replacing it would not affect them.
    Function("disableHttpDiskCache") {
      URLCache.shared.removeAllCachedResponses()
      URLCache.shared.diskCapacity = 0
    }

    Function("getAvailableDiskSpace") { () -> Double in
      let home = URL(fileURLWithPath: NSHomeDirectory())
      let values = try? home.resourceValues(forKeys: [.volumeAvailableCapacityForImportantUsageKey])
      return Double(values?.volumeAvailableCapacityForImportantUsage ?? 0)
    }
  }

  private func beginTask() {
    // iOS kills an app that does not end an expired task.
    let next = UIApplication.shared.beginBackgroundTask(withName: "Sending messages") {
      self.endTask()
    }
    endTask()
    task = next
  }

  private func endTask() {
    guard task != .invalid else { return }
    UIApplication.shared.endBackgroundTask(task)
    task = .invalid
  }
}
