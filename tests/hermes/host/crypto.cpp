// The parts of react-native-quick-crypto that the app uses, in one translation unit, which compiles much faster.
#include <HybridObjectRegistry.hpp>

#include "crypto-sources.h"
#include <HybridCipherFactory.hpp>

using namespace margelo::nitro;

template <typename Class> static void add(const char *name) {
  HybridObjectRegistry::registerHybridObjectConstructor(name, [] { return std::make_shared<Class>(); });
}

void registerCrypto() {
  add<crypto::HybridCipher>("Cipher");
  add<crypto::HybridCipherFactory>("CipherFactory");
  add<crypto::HybridEdKeyPair>("EdKeyPair");
  add<crypto::HybridHash>("Hash");
  add<crypto::HybridHkdf>("Hkdf");
  add<crypto::HybridHmac>("Hmac");
  add<crypto::HybridKeyObjectHandle>("KeyObjectHandle");
  add<crypto::HybridRandom>("Random");
  add<crypto::HybridUtils>("Utils");
}
