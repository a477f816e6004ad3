/* test_users.c - Tests the user management calls, which send only the hash of an access token. */
#include <string.h>

#include <kathikon/users.h>

#include "tests/support/fake_server.h"
#include "tests/support/test.h"
#include "tests/support/use_virtual_clock.h"
#include "tests/unit/client/lib/handles.h"

/* The example of the tokens' format. */
#define TOKEN    "kth_000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f"
#define TOKEN_ID 0x3cf2af67u

static void answer_users(struct buffer *result)
{
    struct buffer rights;
    buffer_init(&rights, 256);
    user_right_put(&rights, &(struct user_right){COMMAND_VERB_ENQUEUE | COMMAND_VERB_CLAIM,
                                                 slice_text("mail.*")});
    user_right_put(&rights, &(struct user_right){COMMAND_VERB_INSPECT, slice_text("*")});
    const struct user_row rows[] = {
        {.name = slice_text("anonymous")},
        {.name = slice_text("mailer"),
         .right_count = 2,
         .rights = buffer_slice(&rights),
         .token_count = 1,
         .tokens = {{.id = TOKEN_ID, .created_ms = 7, .expires_ms = 8}}},
    };
    buffer_clear(result);
    size_t begin = result_begin(result, QUERY_USERS);
    buffer_put_u16(result, 2);
    user_row_encode(result, &rows[0]);
    user_row_encode(result, &rows[1]);
    buffer_put_slice16(result, slice_text("mailer"));
    result_end(result, begin);
    buffer_release(&rights);
}

static void script(struct fake_server *server, const struct fake_request *request, uint32_t number,
                   struct fake_reply *reply)
{
    fake_good(server, request, number, reply);
    reply->action = FAKE_ANSWER;
    if (request->type == QUERY_USERS) {
        answer_users(&reply->result);
    } else if (request->type == COMMAND_USER_SET) {
        buffer_clear(&reply->result);
        size_t begin = result_begin(&reply->result, COMMAND_USER_SET);
        buffer_put_u8(&reply->result, USER_CREATED);
        result_end(&reply->result, begin);
    }
}

static struct kth_client *client;

static int setup(void **state)
{
    struct fake_server *server = fake_server_start(script, NULL);
    client = client_of(server->address, 0);
    *state = server;
    return 0;
}

static int teardown(void **state)
{
    kth_client_close(client, 0);
    fake_server_free(*state);
    return 0;
}

TEST(users_are_listed_with_rights_as_they_are_written)
{
    struct kth_user_list *list = NULL;
    assert_int_equal(kth_users(client, 2, NULL, &list), KTH_OK);
    assert_int_equal(list->count, 2);
    assert_string_equal(list->users[0].name, "anonymous");
    assert_string_equal(list->users[0].rights, "none");
    assert_string_equal(list->users[1].name, "mailer");
    assert_string_equal(list->users[1].rights, "enqueue,claim:mail.* inspect:*");
    assert_int_equal(list->users[1].token_count, 1);
    assert_int_equal(list->users[1].tokens[0].id, TOKEN_ID);
    assert_int_equal(list->users[1].tokens[0].expires_at_ms, 8);
    assert_non_null(list->cursor);
    kth_user_list_free(list);
}

TEST(of_a_token_nothing_but_its_hash_is_sent)
{
    struct fake_server *server = *state;
    struct kth_user_change change;
    struct command command;
    int outcome = KTH_USER_SAME;
    kth_user_change_init(&change);
    change.rights = "enqueue,claim:mail.* inspect:*";
    change.token = TOKEN;
    change.expires_at_ms = 9;
    assert_int_equal(kth_user_set(client, "mailer", &change, &outcome), KTH_OK);
    assert_int_equal(outcome, KTH_USER_CREATED);
    const struct fake_request *request = &server->requests[0];
    struct slice bytes = slice_of(request->bytes, request->size);
    assert_null(memmem(bytes.data, bytes.size, &TOKEN[4], 16));
    assert_int_equal(command_decode(bytes, &command, NULL), KTH_OK);
    assert_int_equal(command.user_set.what, USER_SET_RIGHTS | USER_ADD_TOKEN);
    assert_int_equal(command.user_set.right_count, 2);
    assert_int_equal(command.user_set.expires_ms, 9);
    assert_int_equal(user_token_id(command.user_set.hash), TOKEN_ID);
}

TEST(what_is_wrong_is_told_and_not_sent)
{
    const struct fake_server *server = *state;
    struct kth_user_change change;
    kth_user_change_init(&change);
    change.token = "hunter2";
    assert_int_equal(kth_user_set(client, "mailer", &change, NULL), KTH_ERR_INVALID);
    assert_non_null(strstr(kth_client_error(client), "invalid access token"));
    assert_null(strstr(kth_client_error(client), "hunter2"));
    change.rights = "enqueue:a  inspct:b";
    assert_int_equal(kth_user_set(client, "mailer", &change, NULL), KTH_ERR_INVALID);
    assert_non_null(strstr(kth_client_error(client), "did you mean inspect?"));
    change.rights = "";
    assert_int_equal(kth_user_set(client, "mailer", &change, NULL), KTH_ERR_INVALID);
    change.size = 0;
    assert_int_equal(kth_user_set(client, "mailer", &change, NULL), KTH_ERR_MISUSE);
    assert_int_equal(server->request_count, 0);
}

TEST(tokens_that_are_made_differ)
{
    char one[KTH_TOKEN_SIZE];
    char other[KTH_TOKEN_SIZE];
    assert_int_equal(kth_token_new(one), KTH_OK);
    assert_int_equal(kth_token_new(other), KTH_OK);
    assert_int_equal(strlen(one), KTH_TOKEN_SIZE - 1);
    assert_string_not_equal(one, other);
}

EACH_TEST_WITH(setup, teardown)
