/* test.h - Defines self-registering unit tests, each named by a sentence:
 *
 *   TEST(a_paused_queue_gives_nothing) { ... }
 *
 * Tests run in source order. test_main.c provides main(), so a program with its own main() must
 * not include this header. */
#ifndef KTH_TESTS_SUPPORT_TEST_H
#define KTH_TESTS_SUPPORT_TEST_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

/* Between what EACH_TEST_WITH() names in its file, if it does. The body is given `state`. */
#define TEST(name) TEST_ADD(name, false, NULL, NULL)

/* Between these in their place, of which either may be NULL; and between none. */
#define TEST_WITH(name, setup, teardown) TEST_ADD(name, true, setup, teardown)
#define TEST_ALONE(name)                 TEST_ADD(name, true, NULL, NULL)

#define TEST_ADD(name, own, setup, teardown)                                              \
    static void name(void **state);                                                       \
    static __attribute__((constructor)) void name##_add(void)                             \
    {                                                                                     \
        test_add(__LINE__, own, (struct CMUnitTest){#name, name, setup, teardown, NULL}); \
    }                                                                                     \
    static void name([[maybe_unused]] void **state)

/* Around each TEST() of the file, and around all tests together. */
#define EACH_TEST_WITH(setup, teardown)                      \
    static __attribute__((constructor)) void each_with(void) \
    {                                                        \
        tests_each_with(setup, teardown);                    \
    }
#define ALL_TESTS_WITH(setup, teardown)                     \
    static __attribute__((constructor)) void all_with(void) \
    {                                                       \
        tests_all_with(setup, teardown);                    \
    }

void test_add(int line, bool own, struct CMUnitTest test);
void tests_each_with(CMFixtureFunction setup, CMFixtureFunction teardown);
void tests_all_with(CMFixtureFunction setup, CMFixtureFunction teardown);

#endif
