/* test_envelopes.c - Tests the decoding of messages from Celery, Laravel and Active Job. */
#include "rpc/json/frameworks/envelope.h"
#include "rpc/json/frameworks/php.h"
#include "tests/unit/rpc/sqs/fixture.h"

#define CELERY(body, headers) "{'body':'" body "','properties':{},'headers':{" headers "}}"
#define LARAVEL(data)         "{'uuid':'u','displayName':'A\\\\B','job':'H@call','data':" data "}"
#define RAILS(name, args)     "{'job_class':'" name "','arguments':[" args "]}"

static void decode(struct envelope *envelope, struct slice body)
{
    struct buffer options;
    buffer_init(&options, KTH_OPTIONS_MAX);
    job_option_put(&options, JOB_OPTION_META, slice_text(JOB_MESSAGE_PREFIX "ada\"}}"));
    envelope_init(envelope, buffer_slice(&options), body);
    buffer_release(&options);
}

TEST(an_envelope_has_a_name_and_arguments_and_a_lookalike_has_neither)
{
    static const char *const rows[][3] = {
        /* The body is [[7],{"a":1},{}]. */
        {CELERY("W1s3XSx7ImEiOjF9LHt9XQ==", "'task':'t'"), "t", "[7] {'a':1}"},
        {CELERY("W1s3XSx7ImEiOjF9LHt9XQ==", "'task':'t','argsrepr':'(***)','kwargsrepr':'{}'"), "t",
         "(***)"},
        /* The body is {"task":"v1","args":[7]}. */
        {CELERY("eyJ0YXNrIjoidjEiLCJhcmdzIjpbN119", ""), "v1", "[7]"},
        {CELERY("not base64", "'task':'t'"), "t", ""},
        {LARAVEL("{'command':'O:1:\\'B\\':1:{s:5:\\'\\u0000*\\u0000id\\';i:7;}'}"), "A\\B",
         "{'id':7}"},
        {LARAVEL("{'command':'encrypted'}"), "A\\B", "{'command':'encrypted'}"},
        {RAILS("J", "{'_aj_globalid':'gid://a/B/1'},{'a':1,'_aj_symbol_keys':['a']}"), "J",
         "['gid://a/B/1', {'a': 1}]"},
        {RAILS("", "1"), "", ""},
        {RAILS("a\\u001b", "1"), "", ""},
        {CELERY("", "'task':7"), "", ""},
        {"{'displayName':'Ada','job':'engineer'}", "", ""},
        {"{'headers':{'task':'t'}}", "", ""},
        {"eyes", "", ""},
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct envelope envelope;
        decode(&envelope, expand(rows[i][0], "", 0));
        assert_quoted(buffer_slice(&envelope.name), rows[i][1]);
        assert_quoted(buffer_slice(&envelope.args), rows[i][2]);
        envelope_release(&envelope);
    }
}

TEST(a_long_name_is_not_recognized_and_long_arguments_are_truncated)
{
    struct envelope envelope;
    for (size_t extra = 0; extra < 2; extra++) {
        decode(&envelope, expand(RAILS("#", ""), "x", KTH_WORKER_NAME_MAX + extra));
        assert_int_equal(envelope.framework == NULL, extra);
        envelope_release(&envelope);
    }
    decode(&envelope, expand(RAILS("J", "'#'"), "\xc3\xbc", ENVELOPE_ARGS_MAX));
    assert_int_equal(envelope.args.size, ENVELOPE_ARGS_MAX - 1);
    assert_memory_equal(envelope.args.data + envelope.args.size - 5, "\xc3\xbc...", 5);
    envelope_release(&envelope);
}

TEST(a_label_is_omitted_if_the_meta_has_no_space_for_it)
{
    const size_t label_size = strlen("'task':'J',");
    for (size_t spare = label_size - 1; spare <= label_size; spare++) {
        struct buffer meta;
        const struct slice sent = expand("{'sqs':{'sender':'#'}}", "x", KTH_META_MAX - 21 - spare);
        buffer_init(&meta, KTH_ARGS_MAX);
        buffer_put(&meta, sent.data, sent.size);
        envelope_label(expand(RAILS("J", ""), "", 0), &meta);
        assert_false(meta.failed);
        assert_int_equal(meta.size, spare == label_size ? KTH_META_MAX : sent.size);
        buffer_release(&meta);
    }
}

TEST(a_php_value_becomes_json_unless_it_is_malformed)
{
    static const char *const rows[][2] = {
        {"a:5:{i:0;N;i:1;b:1;i:2;d:-0.5;i:3;d:INF;i:9;a:0:{}}", "[null,true,-0.5,'INF',{'9':[]}]"},
        {"a:2:{s:1:'a';O:1:'M':1:{s:1:'e';E:3:'S:A';}i:4;r:2;}",
         "{'a':{'@class':'M','e':'S:A'},'4':'(reference)'}"},
        {"C:1:'U':3:{a}c}", "'a}c'"},
        {"s:18446744073709551615:'a';", ""},
        {"a:2:{i:0;N;}", ""},
        {"N;N;", ""},
        {"#", ""}, /* This much nesting would overflow the stack. */
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct buffer json;
        buffer_init(&json, KTH_ARGS_MAX);
        assert_int_equal(php_to_json(expand(rows[i][0], "a:1:{i:0;", 300000), &json),
                         rows[i][1][0] != '\0');
        assert_quoted(buffer_slice(&json), rows[i][1]);
        buffer_release(&json);
    }
}
