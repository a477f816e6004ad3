/* sanitizers.h - Detects whether the test runs under AddressSanitizer, ThreadSanitizer or valgrind. */
#ifndef KTH_TESTS_SUPPORT_SANITIZERS_H
#define KTH_TESTS_SUPPORT_SANITIZERS_H

#if __has_include(<valgrind/valgrind.h>)
#include <valgrind/valgrind.h>
#else
#define RUNNING_ON_VALGRIND         0
#define VALGRIND_CLO_CHANGE(option) (void)(option)
#endif

#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
#define SANITIZED 1
#elif defined(__has_feature)
#define SANITIZED \
    (__has_feature(address_sanitizer) || __has_feature(thread_sanitizer) || RUNNING_ON_VALGRIND)
#else
#define SANITIZED RUNNING_ON_VALGRIND
#endif

/* Returns the size of a long test. Sanitizers make each iteration several times slower, and they
 * need a code path to run only once. The other builds run the @full size. */
static inline unsigned iterations(unsigned full, unsigned sanitized)
{
    return SANITIZED ? sanitized : full;
}

/* A forked child has lost its parent's other threads, so their memory would count as leaked. */
static inline void valgrind_ignore_leaks_of_child(void)
{
    VALGRIND_CLO_CHANGE("--leak-check=no");
}

#endif
