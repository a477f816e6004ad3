#include "node/access/scoped_ids.h"

#include <string.h>

#include "raft_fsm/base/assert.h"
#include "rpc/net/secret.h"

/* Every scoped job or batch id starts with these bytes. If a restricted user chooses a job id that
 * starts with them, the node replaces that id. */
static const uint8_t mark[] = {'o', 'w', 'n', 0};

bool scoped_id_is_marked(const struct kth_id *id)
{
    return memcmp(id->bytes, mark, sizeof(mark)) == 0;
}

static enum kth_status hash_of(struct slice owner, const struct kth_id *id,
                               uint8_t hash_out[SECRET_HASH_BYTES], struct error *err)
{
    uint8_t text[KTH_PATTERN_MAX + 1 + sizeof(*id)] = {0};
    KTH_ASSERT(owner.size <= KTH_PATTERN_MAX);
    if (owner.size > 0) memcpy(text, owner.data, owner.size);
    memcpy(text + owner.size + 1, id->bytes, sizeof(*id));
    if (secret_sha256(slice_of(text, owner.size + 1 + sizeof(*id)), hash_out)) return KTH_OK;
    return error_set(err, KTH_ERR_NOMEM, "out of memory while computing a scoped id");
}

static enum kth_status scoped_id_under(struct slice pattern, const struct kth_id *id,
                                       struct kth_id *id_out, struct error *err)
{
    uint8_t hash[SECRET_HASH_BYTES];
    enum kth_status status = hash_of(pattern, id, hash, err);
    if (status != KTH_OK) return status;
    memcpy(id_out->bytes, mark, sizeof(mark));
    memcpy(id_out->bytes + sizeof(mark), hash, sizeof(*id) - sizeof(mark));
    return KTH_OK;
}

enum kth_status scoped_id_of(const struct caller *caller, const struct kth_id *id,
                             struct kth_id *id_out, struct error *err)
{
    return scoped_id_under(rights_owner_pattern(&caller->rights), id, id_out, err);
}

enum kth_status scoped_ids_of(const struct caller *caller, const struct kth_id *id,
                              struct scoped_ids *ids_out, struct error *err)
{
    const struct slice own = rights_owner_pattern(&caller->rights);
    struct slice list = caller->rights.list;
    struct user_right right;
    ids_out->count = 0;
    if (own.size == 0) return KTH_OK;
    enum kth_status status = scoped_id_of(caller, id, &ids_out->ids[ids_out->count++], err);
    while (status == KTH_OK && user_right_next(&list, &right)) {
        if ((right.verbs & COMMAND_VERB_ENQUEUE) == 0 || slice_equal(right.pattern, own)) continue;
        KTH_ASSERT(ids_out->count < KTH_RIGHTS_MAX);
        status = scoped_id_under(right.pattern, id, &ids_out->ids[ids_out->count++], err);
    }
    return status;
}

enum kth_status scoped_id_unowned(const struct kth_id *id, struct kth_id *id_out, struct error *err)
{
    return scoped_id_under(slice_of(NULL, 0), id, id_out, err);
}

enum kth_status scoped_id_of_session(const struct caller *caller, const struct kth_id *id,
                                     struct kth_id *id_out, struct error *err)
{
    uint8_t hash[SECRET_HASH_BYTES];
    enum kth_status status = hash_of(caller_name(caller), id, hash, err);
    if (status == KTH_OK) memcpy(id_out->bytes, hash, sizeof(*id_out));
    return status;
}
