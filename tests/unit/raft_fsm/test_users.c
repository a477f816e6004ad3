/* test_users.c - Tests setting, finding, deleting and restoring users, permissions and access
 * tokens, and their limits. */
#include <stdio.h>

#include "raft_fsm/snapshot/user_record.h"
#include "raft_fsm/state/transition_user.h"
#include "tests/support/test.h"
#include "tests/unit/raft_fsm/fixture.h"

#define MAIL  "\6\6mail.*"
#define ADMIN "\20"

static int setup(void **state)
{
    struct fixture *fx = fixture_new(NULL);
    command_encode_level(fx_next(fx), &(struct command_level){2});
    assert_int_equal(fx_apply(fx), KTH_OK);
    *state = fx;
    return 0;
}

/* The hash of token @n, which has the id @n. */
static void hash_of(uint32_t n, uint8_t hash[KTH_TOKEN_HASH_BYTES])
{
    memset(hash, 7, KTH_TOKEN_HASH_BYTES);
    for (uint32_t i = 0; i < 4; i++) {
        hash[i] = (uint8_t)(n >> (24 - 8 * i));
    }
}

static struct command_user_set rights_of(const char *name, const char *rights)
{
    size_t size = rights == NULL ? 0 : 2 + (size_t)rights[1];
    return (struct command_user_set){
        .what = USER_SET_RIGHTS,
        .right_count = rights == NULL ? 0 : 1,
        .name = slice_text(name),
        .rights = slice_of(rights, size),
    };
}

static struct command_user_set token_of(const char *name, uint32_t n, uint64_t expires_ms)
{
    struct command_user_set set = {
        .what = USER_ADD_TOKEN, .name = slice_text(name), .expires_ms = expires_ms};
    hash_of(n, set.hash);
    return set;
}

/* The status, and if it is KTH_OK what became of the user. */
static enum kth_status set_user(struct fixture *fx, struct command_user_set set, uint8_t outcome)
{
    uint8_t found;
    command_encode_user_set(fx_next(fx), &set);
    enum kth_status status = fx_apply(fx);
    if (status != KTH_OK) return status;
    assert_int_equal(user_set_result_decode(fx->result.body, &found), KTH_OK);
    assert_int_equal(found, outcome);
    return status;
}

static enum kth_status delete_user(struct fixture *fx, const char *name, uint32_t token)
{
    const struct command_user_delete delete = {
        .what = token == 0 ? USER_DELETE_USER : USER_DELETE_TOKEN,
        .token = token,
        .name = slice_text(name),
    };
    command_encode_user_delete(fx_next(fx), &delete);
    return fx_apply(fx);
}

static bool token_is(struct fixture *fx, uint32_t n, const char *owner)
{
    uint8_t hash[KTH_TOKEN_HASH_BYTES];
    struct fsm_user user;
    hash_of(n, hash);
    if (!fsm_user_by_token(fx->fsm, hash, &user)) return owner == NULL;
    assert_int_equal(user.token, n);
    return owner != NULL && slice_equal(user.name, slice_text(owner));
}

TEST(monitor_needs_version_2_and_level_6)
{
    struct fixture *fx = *state;
    const struct command_user_set set = rights_of("wall", "\40\1*");
    for (uint32_t level = 5; level <= 6; level++) {
        command_encode_level(fx_next(fx), &(struct command_level){level});
        assert_int_equal(fx_apply(fx), KTH_OK);
        assert_int_equal(set_user(fx, set, USER_SAME), KTH_ERR_INVALID);
        struct buffer *entry = fx_next(fx);
        size_t begin = entry->size;
        command_encode_user_set(entry, &set);
        entry->data[begin + 6] = USER_VERSION_MONITOR;
        assert_int_equal(fx_apply(fx), level == 5 ? KTH_ERR_VERSION : KTH_OK);
    }
}

/* Sets the permissions of the user "oncall" with @version of the command. */
static enum kth_status set_in_version(struct fixture *fx, const char *rights, uint8_t version)
{
    const struct command_user_set set = rights_of("oncall", rights);
    struct buffer *entry = fx_next(fx);
    size_t begin = entry->size;
    command_encode_user_set(entry, &set);
    entry->data[begin + 6] = version;
    return fx_apply(fx);
}

TEST(only_version_3_at_level_7_grants_or_removes_operate)
{
    struct fixture *fx = *state;
    for (uint32_t level = 6; level <= 7; level++) {
        command_encode_level(fx_next(fx), &(struct command_level){level});
        assert_int_equal(fx_apply(fx), KTH_OK);
        assert_int_equal(set_in_version(fx, "\100\1*", 1), KTH_ERR_INVALID);
        assert_int_equal(set_in_version(fx, "\100\1*", 2), KTH_ERR_INVALID);
        assert_int_equal(set_in_version(fx, "\100\1*", 3), level == 6 ? KTH_ERR_VERSION : KTH_OK);
    }
    assert_int_equal(set_in_version(fx, MAIL, 1), KTH_ERR_CONFLICT);
    assert_int_equal(set_in_version(fx, MAIL, 2), KTH_ERR_CONFLICT);
    assert_int_equal(set_in_version(fx, MAIL, 3), KTH_OK);
}

TEST(a_user_is_made_changed_and_left_as_it_is)
{
    struct fixture *fx = *state;
    struct fsm_user user;
    assert_int_equal(set_user(fx, rights_of("ci", MAIL), USER_CREATED), KTH_OK);
    uint64_t made = fx->index;
    assert_int_equal(fsm_users_index(fx->fsm), made);
    assert_int_equal(set_user(fx, rights_of("ci", MAIL), USER_SAME), KTH_OK);
    assert_int_equal(fsm_users_index(fx->fsm), made);
    assert_int_equal(set_user(fx, rights_of("ci", NULL), USER_CHANGED), KTH_OK);
    assert_int_equal(fsm_users_index(fx->fsm), made + 2);
    assert_true(fsm_user_find(fx->fsm, slice_text("ci"), &user));
    assert_int_equal(user.right_count, 0);
    assert_int_equal(user.rights.size, 0);
    assert_int_equal(delete_user(fx, "ci", 0), KTH_OK);
    assert_int_equal(fsm_users_index(fx->fsm), made + 3);
    assert_false(fsm_user_find(fx->fsm, slice_text("ci"), &user));
    assert_int_equal(delete_user(fx, "ci", 0), KTH_ERR_NOT_FOUND);
}

TEST(anonymous_may_do_everything_until_there_is_a_user)
{
    struct fixture *fx = *state;
    struct fsm_user user;
    struct user_right right;
    assert_int_equal(fsm_users_index(fx->fsm), 0);
    assert_true(fsm_user_find(fx->fsm, slice_text("anonymous"), &user));
    assert_true(user_right_next(&user.rights, &right));
    assert_int_equal(right.verbs, COMMAND_VERB_CLUSTER);
    assert_int_equal(set_user(fx, rights_of("anonymous", NULL), USER_CREATED), KTH_OK);
    assert_true(fsm_user_find(fx->fsm, slice_text("anonymous"), &user));
    assert_int_equal(user.right_count, 0);
    assert_int_equal(set_user(fx, token_of("anonymous", 1, 0), 0), KTH_ERR_INVALID);
    assert_int_equal(delete_user(fx, "anonymous", 0), KTH_ERR_INVALID);
}

TEST(a_full_list_of_revoked_tokens_drops_the_oldest)
{
    struct fixture *fx = *state;
    uint8_t hash[KTH_TOKEN_HASH_BYTES];
    command_encode_level(fx_next(fx), &(struct command_level){FEATURE_REVOKED_TOKENS});
    assert_int_equal(fx_apply(fx), KTH_OK);
    for (uint32_t n = 1; n <= KTH_REVOKED_TOKENS_MAX; n++) {
        hash_of(n, hash);
        transition_token_revoke(fx->fsm, hash);
    }
    const uint32_t newest = KTH_REVOKED_TOKENS_MAX + 1;
    assert_int_equal(set_user(fx, rights_of("ci", MAIL), USER_CREATED), KTH_OK);
    assert_int_equal(set_user(fx, token_of("ci", 1, 0), 0), KTH_ERR_CONFLICT);
    assert_int_equal(set_user(fx, token_of("ci", newest, 0), USER_CHANGED), KTH_OK);
    assert_int_equal(delete_user(fx, "ci", newest), KTH_OK);
    fx_reload(fx);
    assert_int_equal(set_user(fx, token_of("ci", newest, 0), 0), KTH_ERR_CONFLICT);
    assert_int_equal(set_user(fx, token_of("ci", 2, 0), 0), KTH_ERR_CONFLICT);
    assert_int_equal(set_user(fx, token_of("ci", 1, 0), USER_CHANGED), KTH_OK);
}

TEST(a_token_has_one_owner_and_is_added_once)
{
    struct fixture *fx = *state;
    assert_int_equal(set_user(fx, token_of("ci", 1, 0), 0), KTH_ERR_NOT_FOUND);
    assert_int_equal(set_user(fx, rights_of("ci", MAIL), USER_CREATED), KTH_OK);
    assert_int_equal(set_user(fx, rights_of("ops", ADMIN "\0"), USER_CREATED), KTH_OK);
    assert_int_equal(set_user(fx, token_of("ci", 1, 0), USER_CHANGED), KTH_OK);
    fx_pass(fx, 1000);
    assert_int_equal(set_user(fx, token_of("ci", 1, START_MS + 5000), USER_SAME), KTH_OK);
    assert_int_equal(set_user(fx, token_of("ops", 1, 0), 0), KTH_ERR_CONFLICT);
    assert_true(token_is(fx, 1, "ci"));
    struct command_user_set other = token_of("ci", 1, 0);
    other.hash[31]++; /* another token, by chance of the same id */
    assert_int_equal(set_user(fx, other, 0), KTH_ERR_CONFLICT);
    other.name = slice_text("ops");
    assert_int_equal(set_user(fx, other, USER_CHANGED), KTH_OK);
    assert_true(token_is(fx, 1, "ci"));
    assert_true(fsm_user_has_token(fx->fsm, slice_text("ops"), 1));
    assert_int_equal(delete_user(fx, "ci", 2), KTH_ERR_NOT_FOUND);
    assert_int_equal(delete_user(fx, "ci", 1), KTH_OK);
    assert_true(token_is(fx, 1, NULL));
    assert_false(fsm_user_has_token(fx->fsm, slice_text("ci"), 1));
    assert_int_equal(delete_user(fx, "ops", 0), KTH_OK);
    assert_int_equal(set_user(fx, token_of("ci", 1, 0), USER_CHANGED), KTH_OK);
}

TEST(a_fifth_token_takes_the_place_of_the_one_that_expired_first)
{
    struct fixture *fx = *state;
    assert_int_equal(set_user(fx, rights_of("ci", MAIL), USER_CREATED), KTH_OK);
    assert_int_equal(set_user(fx, token_of("ci", 1, 0), USER_CHANGED), KTH_OK);
    assert_int_equal(set_user(fx, token_of("ci", 2, START_MS + 2000), USER_CHANGED), KTH_OK);
    assert_int_equal(set_user(fx, token_of("ci", 3, START_MS + 1000), USER_CHANGED), KTH_OK);
    assert_int_equal(set_user(fx, token_of("ci", 4, START_MS + 9000), USER_CHANGED), KTH_OK);
    fx->wall_ms = START_MS + 999;
    struct command_user_set fifth = token_of("ci", 5, 0);
    fifth.what |= USER_SET_RIGHTS; /* all of it or nothing */
    assert_int_equal(set_user(fx, fifth, 0), KTH_ERR_LIMIT);
    struct fsm_user user;
    assert_true(fsm_user_find(fx->fsm, slice_text("ci"), &user));
    assert_int_equal(user.right_count, 1);
    fx->wall_ms = START_MS + 2000; /* two have expired */
    assert_int_equal(set_user(fx, fifth, USER_CHANGED), KTH_OK);
    assert_true(token_is(fx, 3, NULL));
    assert_true(token_is(fx, 2, "ci"));
    assert_true(token_is(fx, 5, "ci"));
    assert_int_equal(set_user(fx, token_of("ci", 6, 0), USER_CHANGED),
                     KTH_OK); /* 2 ended just now */
    assert_true(token_is(fx, 2, NULL));
    assert_int_equal(set_user(fx, token_of("ci", 7, 0), 0), KTH_ERR_LIMIT);
}

TEST(there_are_4096_users_at_most)
{
    struct fixture *fx = *state;
    char name[16];
    fx->unchecked = true;
    for (unsigned n = 0; n < KTH_USERS_MAX; n++) {
        (void)snprintf(name, sizeof(name), "u%u", n * 7 % KTH_USERS_MAX);
        assert_int_equal(set_user(fx, rights_of(name, MAIL), USER_CREATED), KTH_OK);
    }
    fx_check(fx);
    assert_int_equal(set_user(fx, rights_of("more", MAIL), 0), KTH_ERR_LIMIT);
    assert_int_equal(set_user(fx, rights_of("u7", NULL), USER_CHANGED), KTH_OK);
    assert_int_equal(delete_user(fx, "u8", 0), KTH_OK);
    assert_int_equal(set_user(fx, rights_of("more", MAIL), USER_CREATED), KTH_OK);
}

TEST(at_feature_level_1_there_are_none)
{
    struct fixture *fx = *state;
    fx->fsm->core.level = 1;
    uint64_t bytes = fsm_state_bytes(fx->fsm);
    assert_int_equal(set_user(fx, rights_of("ci", MAIL), 0), KTH_ERR_VERSION);
    assert_int_equal(delete_user(fx, "ci", 0), KTH_ERR_VERSION);
    assert_int_equal(fsm_state_bytes(fx->fsm), bytes);
    assert_int_equal(fsm_users_index(fx->fsm), 0);
}

static void make_some(struct fixture *fx)
{
    struct command_user_set set = rights_of("ops", ADMIN "\0");
    set.what |= USER_ADD_TOKEN;
    hash_of(1, set.hash);
    assert_int_equal(set_user(fx, set, USER_CREATED), KTH_OK);
    assert_int_equal(set_user(fx, rights_of("ci", MAIL), USER_CREATED), KTH_OK);
    assert_int_equal(set_user(fx, token_of("ci", 2, START_MS + 5000), USER_CHANGED), KTH_OK);
    assert_int_equal(set_user(fx, token_of("ci", 3, 0), USER_CHANGED), KTH_OK);
}

TEST(a_page_has_them_by_name_and_anonymous_without_a_record)
{
    static const char *const names[] = {"anonymous", "ci", "ops"};
    struct fixture *fx = *state;
    struct fx_cursor cursor = {.size = 0};
    struct slice bytes;
    struct reader body;
    struct user_row row;
    make_some(fx);
    for (unsigned i = 0; i < 3; i++) {
        const struct query_page page = {.limit = 1, .cursor = slice_of(cursor.bytes, cursor.size)};
        command_encode_query_page(fx_query(fx), QUERY_USERS, &page);
        assert_int_equal(fx_ask(fx, &bytes), KTH_OK);
        reader_init(&body, bytes);
        assert_int_equal(read_u16(&body), 1);
        assert_true(user_row_next(&body, &row));
        assert_true(slice_equal(row.name, slice_text(names[i])));
        assert_int_equal(row.right_count, i == 0 ? 0 : 1);
        assert_int_equal(row.token_count, i == 0 ? 0 : 3 - i);
        fx_keep_cursor(&body, &cursor);
        assert_int_equal(cursor.size > 0, i < 2);
        if (i != 1) continue;
        assert_int_equal(row.tokens[0].id, 2);
        assert_int_equal(row.tokens[0].created_ms, START_MS);
        assert_int_equal(row.tokens[0].expires_ms, START_MS + 5000);
    }
}

TEST(who_sees_not_everything_sees_only_himself)
{
    struct fixture *fx = *state;
    struct result_header header;
    struct reader body;
    struct user_row row;
    make_some(fx);
    struct fsm_visibility visible = {.user = slice_text("ci")};
    const struct query_page page = {.limit = 1, .cursor = slice_text("zzz")};
    command_encode_query_page(fx_query(fx), QUERY_USERS, &page);
    for (unsigned i = 0; i < 2; i++) {
        buffer_clear(&fx->answer);
        fsm_query(fx->fsm, buffer_slice(&fx->query), &visible, &fx->answer);
        assert_int_equal(result_decode(buffer_slice(&fx->answer), &header), KTH_OK);
        reader_init(&body, header.body);
        assert_int_equal(read_u16(&body), i == 0 ? 1 : 0);
        if (i == 0) {
            assert_true(user_row_next(&body, &row));
            assert_true(slice_equal(row.name, visible.user));
        }
        assert_int_equal(read_slice16(&body).size, 0);
        visible.user = slice_text("gone");
    }
}

/* --- snapshots --- */

TEST(a_restored_state_has_the_same_users_also_in_a_new_cluster)
{
    struct fixture *fx = *state;
    fx_reload(fx);
    assert_int_equal(fsm_users_index(fx->fsm), 0);
    make_some(fx);
    assert_int_equal(fx_enqueue(fx, 1), KTH_OK);
    fx_reload(fx);
    assert_int_equal(fsm_users_index(fx->fsm), fx->index);
    fsm_reset_after_restore(fx->fsm);
    fx_check(fx);
    assert_true(token_is(fx, 1, "ops"));
    assert_true(token_is(fx, 2, "ci"));
    assert_true(token_is(fx, 3, "ci"));
}

/* What a restore says of @user, in a state that has already those of make_some(). */
static enum kth_status judge(struct fixture *fx, const struct user *user)
{
    uint8_t record[USER_RECORD_BYTES_MAX];
    size_t size = user_record_encode(user, record);
    return user_record_restore(fx->fsm, slice_of(record, size));
}

#define LIE(expected, ...)                           \
    do {                                             \
        lie = truth;                                 \
        __VA_ARGS__;                                 \
        assert_int_equal(judge(fx, &lie), expected); \
    } while (0)

TEST(users_that_cannot_be_are_not_restored)
{
    struct fixture *fx = *state;
    static struct user lie;
    static struct user truth = {
        .name_size = 3, .right_count = 1, .token_count = 2, .rights_size = 8};
    make_some(fx);
    memcpy(truth.name, "web", 3);
    memcpy(truth.rights, MAIL, 8);
    hash_of(8, truth.tokens[0].hash);
    hash_of(9, truth.tokens[1].hash);
    LIE(KTH_ERR_CORRUPT, memcpy(lie.name, "ops", 3));
    LIE(KTH_ERR_CORRUPT, lie.name[0] = '/');
    LIE(KTH_ERR_CORRUPT, lie.name_size = 0);
    LIE(KTH_ERR_CORRUPT, lie.name_size = 9; memcpy(lie.name, "anonymous", 9));
    LIE(KTH_ERR_CORRUPT, lie.right_count = 2);
    LIE(KTH_ERR_CORRUPT, lie.right_count = 0);
    LIE(KTH_ERR_CORRUPT, lie.rights[0] = 0);
    LIE(KTH_ERR_CORRUPT, hash_of(1, lie.tokens[0].hash)); /* that of ops */
    LIE(KTH_ERR_CORRUPT, hash_of(9, lie.tokens[0].hash));
    LIE(KTH_ERR_CORRUPT, hash_of(0, lie.tokens[0].hash));
    LIE(KTH_ERR_CORRUPT, lie.tokens[0].created_ms = START_MS + 1);
    LIE(KTH_ERR_CORRUPT, lie.tokens[1].expires_ms = KTH_TIME_MS_MAX + 1);
    fx->fsm->core.level = 1;
    LIE(KTH_ERR_CORRUPT, (void)0);
    fx->fsm->core.level = 2;
    uint8_t record[USER_RECORD_BYTES_MAX];
    size_t size = user_record_encode(&truth, record);
    for (size_t cut = 0; cut < size; cut++) {
        assert_int_equal(user_record_restore(fx->fsm, slice_of(record, cut)), KTH_ERR_FORMAT);
    }
    LIE(KTH_OK, (void)0);
    fx_check(fx);
}

EACH_TEST_WITH(setup, fixture_teardown)
