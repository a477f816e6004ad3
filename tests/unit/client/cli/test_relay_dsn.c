/* test_relay_dsn.c - Tests parsing database connection strings, and that errors never quote
 * them. */
#include <string.h>

#include "client/cli/relay/relay_dsn.h"
#include "tests/support/test.h"

TEST(an_address_is_taken_as_people_and_frameworks_write_it)
{
    static const char *const cases[][2] = {
        {"postgresql://a:SECRET@h/n", "postgresql://a:SECRET@h/n"},
        {" \"postgresql://a:SECRET@h:5432/n\"\r\n", "postgresql://a:SECRET@h:5432/n"},
        {"'postgres://h/n'", "postgres://h/n"},
        {"postgresql+psycopg2://a:SECRET@h/n", "postgresql://a:SECRET@h/n"},
        {"postgresql://a:SE?RET@[::1]:5432,h2:5433/n?user=a@b",
         "postgresql://a:SE?RET@[::1]:5432,h2:5433/n?user=a@b"},
        {"postgresql:///n?host=/run", "postgresql:///n?host=/run"},
        {"host=h password='a b' dbname=n", "host=h password='a b' dbname=n"},
        {"password=a://b dbname=n", "password=a://b dbname=n"},
        {"orders", "orders"},
        {"", ""},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        char text[RELAY_DSN_MAX];
        struct error err = {.text = ""};
        if (relay_dsn_parse(cases[i][0], text, &err) != KTH_OK) {
            fail_msg("%s: %s", cases[i][0], err.text);
        }
        assert_string_equal(text, cases[i][1]);
    }
}

TEST(what_is_refused_is_not_repeated)
{
    static const char *const cases[][2] = {
        {"mysql://a:SECRET@h/n", "not a PostgreSQL URL"},
        {"post://a:SECRET@h/n", "not a PostgreSQL URL"},
        {"a:SECRET@h/n", "has no scheme"},
        {"postgresql://a:x@SECRET@h/n", "write %40 for @"},
        {"postgresql://a:SECRET/x@h/n", "write %40 for @"},
        {"postgresql://a:12/SECRET@h/n", "write %40 for @"},
        {"postgresql://a:x@SECRET/x@h/n", "write %40 for @"},
        {"postgresql://a:SECRET?x/y@h/n", "write %40 for @"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        char text[RELAY_DSN_MAX];
        struct error err = {.text = ""};
        if (relay_dsn_parse(cases[i][0], text, &err) != KTH_ERR_INVALID) {
            fail_msg("%s is taken", cases[i][0]);
        }
        if (strstr(err.text, cases[i][1]) == NULL) fail_msg("%s: %s", cases[i][0], err.text);
        assert_null(strstr(err.text, "SECRET"));
    }
}
