// Becomes the `libc.so` of the Android libraries. Most functions have the same ABI in glibc, and `build-host.ts` lists
// them in `forwarded.h`. This file implements the rest.
#include <dlfcn.h>
#include <stdarg.h>
#include <stddef.h>

static void *glibc(const char *name) {
  void *address = dlsym(dlopen("libc.so.6", RTLD_NOW), name);
  return address ? address : dlsym(dlopen("libm.so.6", RTLD_NOW), name);
}

#define CALL(type, name, ...) ((type(*)(...))glibc(name))(__VA_ARGS__)
#define FORWARD_AS(name, target)                                                          \
  __attribute__((used)) static void *address_##name;                                      \
  __attribute__((constructor)) static void find_##name() { address_##name = glibc(#target); } \
  __asm__(".text; .globl " #name "; .type " #name ", @function; " #name ": jmp *address_" #name "(%rip)");
#define FORWARD(name) FORWARD_AS(name, name)

#include "forwarded.h"

FORWARD_AS(__errno, __errno_location)
FORWARD_AS(__assert2, abort)
FORWARD_AS(__android_log_assert, abort)
// These have an extra argument for a bounds check.
FORWARD_AS(__strchr_chk, strchr)
FORWARD_AS(__strlen_chk, strlen)
FORWARD_AS(__write_chk, write)

// Android numbers the settings differently. The libraries read the page size and the number of cores.
long sysconf(int name) { return name == 0x27 || name == 0x28 ? 4096 : name == 0x60 || name == 0x61 ? 2 : -1; }

// The signal structures differ. Only the sampling profiler uses them.
int sigaction() { return 0; }
int sigemptyset() { return 0; }
int sigfillset() { return 0; }
int pthread_sigmask() { return 0; }

// `FILE` differs. The libraries write only error messages.
char __sF[3][152];
void *stderr = __sF[2];
int fflush() { return 0; }
int vfprintf(void *file, const char *format, va_list values) { return CALL(int, "vdprintf", 2, format, values); }
int fprintf(void *file, const char *format, ...) {
  va_list values;
  va_start(values, format);
  return vfprintf(file, format, values);
}
size_t fwrite(const char *text, size_t size, size_t count, void *file) {
  fprintf(file, "%.*s", (int)(size * count), text);
  return count;
}
int fputc(int character, void *file) { return fprintf(file, "%c", character); }
void android_set_abort_message(const char *text) { fprintf(stderr, "%s\n", text); }
int __android_log_write(int level, const char *tag, const char *text) { return fprintf(stderr, "%s\n", text); }
int __android_log_print(int level, const char *tag, const char *format) { return fprintf(stderr, "%s\n", format); }
int __android_log_vprint(int level, const char *tag, const char *format, va_list values) {
  return vfprintf(stderr, format, values);
}

// The `jmp_buf` of glibc is too large for Android's buffers.
__asm__(".text; .globl _setjmp; .type _setjmp, @function; _setjmp:"
        "mov %rbx, (%rdi); mov %rbp, 8(%rdi); mov %r12, 16(%rdi); mov %r13, 24(%rdi); mov %r14, 32(%rdi);"
        "mov %r15, 40(%rdi); lea 8(%rsp), %rax; mov %rax, 48(%rdi); mov (%rsp), %rax; mov %rax, 56(%rdi);"
        "xor %eax, %eax; ret;"
        ".globl _longjmp; .type _longjmp, @function; _longjmp:"
        "mov (%rdi), %rbx; mov 8(%rdi), %rbp; mov 16(%rdi), %r12; mov 24(%rdi), %r13; mov 32(%rdi), %r14;"
        "mov 40(%rdi), %r15; mov 48(%rdi), %rsp; mov %esi, %eax; jmp *56(%rdi)");
