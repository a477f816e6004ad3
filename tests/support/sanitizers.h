/* sanitizers.h - Detects whether the build uses AddressSanitizer or ThreadSanitizer. */
#ifndef KTH_TESTS_SUPPORT_SANITIZERS_H
#define KTH_TESTS_SUPPORT_SANITIZERS_H

#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
#define SANITIZED 1
#elif defined(__has_feature)
#define SANITIZED (__has_feature(address_sanitizer) || __has_feature(thread_sanitizer))
#else
#define SANITIZED 0
#endif

/* Returns the size of a long test. Sanitizers make each iteration several times slower, and they
 * need a code path to run only once. The other builds run the @full size. */
static inline unsigned iterations(unsigned full, unsigned sanitized)
{
    return SANITIZED ? sanitized : full;
}

#endif
