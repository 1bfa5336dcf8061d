// Usage: host JVM_OPTION... -- SCRIPT...
// Evaluates the scripts in Hermes, and then runs the event loop. JavaScript reaches the test through `callHost`, which
// writes a line to standard output and returns the next line of standard input.
#include <InstallNitro.hpp>
#include <NitroLogger.hpp>
#include <ThreadUtils.hpp>
#include <fcntl.h>
#include <hermes/hermes.h>
#include <jni.h>
#include <sys/mman.h>
#include <thread>
#include <unistd.h>

using namespace facebook;
using namespace margelo;

void registerCrypto();

static void writeLine(const std::string &line) {
  static std::mutex mutex;
  std::lock_guard lock(mutex);
  printf("%s\n", line.c_str());
  fflush(stdout);
}

static jsi::Value callHost(jsi::Runtime &runtime, const jsi::Value &, const jsi::Value *arguments, size_t) {
  static char *line;
  static size_t capacity;
  writeLine(arguments[0].asString(runtime).utf8(runtime));
  if (getline(&line, &capacity, stdin) < 0) _exit(0);
  return jsi::String::createFromUtf8(runtime, line);
}

// Passes the results of Nitro's threads to the JavaScript thread. An empty line ends the wait for the next event.
struct Tasks : nitro::Dispatcher {
  std::mutex mutex;
  std::vector<std::function<void()>> queue;

  void runSync(std::function<void()> &&) override { throw std::logic_error("runSync is not implemented"); }
  void runAsync(std::function<void()> &&task) override {
    std::lock_guard lock(mutex);
    queue.push_back(std::move(task));
    writeLine("");
  }
  std::vector<std::function<void()>> take() {
    std::lock_guard lock(mutex);
    return std::exchange(queue, {});
  }
};

struct MappedFile : jsi::Buffer {
  size_t length;
  void *bytes;

  explicit MappedFile(const char *path) {
    int file = open(path, O_RDONLY);
    length = lseek(file, 0, SEEK_END);
    bytes = mmap(nullptr, length, PROT_READ, MAP_PRIVATE, file, 0);
  }
  size_t size() const override { return length; }
  const uint8_t *data() const override { return static_cast<uint8_t *>(bytes); }
};

// On Android, `Intl` is written in Java, and Hermes calls it through fbjni.
static void startJava(std::vector<JavaVMOption> options) {
  JavaVMInitArgs arguments{JNI_VERSION_1_8, static_cast<jint>(options.size()), options.data(), false};
  JavaVM *vm;
  JNIEnv *java;
  if (JNI_CreateJavaVM(&vm, reinterpret_cast<void **>(&java), &arguments) != JNI_OK) _exit(1);
  jclass loader = java->FindClass("com/facebook/soloader/nativeloader/NativeLoader");
  jclass delegate = java->FindClass("com/facebook/soloader/nativeloader/SystemDelegate");
  auto init = java->GetStaticMethodID(loader, "init", "(Lcom/facebook/soloader/nativeloader/NativeLoaderDelegate;)V");
  java->CallStaticVoidMethod(loader, init, java->AllocObject(delegate));
  auto load = java->GetStaticMethodID(loader, "loadLibrary", "(Ljava/lang/String;)Z");
  java->CallStaticBooleanMethod(loader, load, java->NewStringUTF("fbjni"));
  java->ExceptionDescribe();
}

static void run(char **argument) {
  std::vector<JavaVMOption> options;
  while (strcmp(*++argument, "--") != 0) options.push_back({*argument});
  startJava(options);
  auto engine = facebook::hermes::makeHermesRuntime(
      ::hermes::vm::RuntimeConfig::Builder().withMicrotaskQueue(true).withES6BlockScoping(true).build());
  jsi::Runtime &runtime = *engine;
  auto tasks = std::make_shared<Tasks>();
  registerCrypto();
  nitro::install(runtime, tasks);
  auto name = jsi::PropNameID::forAscii(runtime, "callHost");
  runtime.global().setProperty(runtime, name, jsi::Function::createFromHostFunction(runtime, name, 1, callHost));
  try {
    while (*++argument) runtime.evaluateJavaScript(std::make_shared<MappedFile>(*argument), basename(*argument));
    auto runNextEvent = runtime.global().getPropertyAsFunction(runtime, "runNextEvent");
    while (true) {
      for (auto &task : tasks->take()) task();
      runtime.drainMicrotasks();
      runNextEvent.call(runtime);
    }
  } catch (const std::exception &error) {
    fprintf(stderr, "%s\n", error.what());
    _exit(1);
  }
}

// The JVM cannot run on the first thread of a process.
int main(int, char **arguments) { std::thread(run, arguments).join(); }

// The platform functions of Nitro.
void nitro::Logger::nativeLog(LogLevel, const char *, const std::string &) {}
std::string nitro::ThreadUtils::getThreadName() { return "host"; }
void nitro::ThreadUtils::setThreadName(const std::string &) {}
bool nitro::ThreadUtils::isUIThread() { return false; }
std::shared_ptr<nitro::Dispatcher> nitro::ThreadUtils::createUIThreadDispatcher() { return nullptr; }
