#include "node/access/hidden_contents.h"

/* Returns the queue or schedule whose permissions apply to @query, or an empty slice. */
static struct slice object_of(const struct fsm *fsm, const struct command *query)
{
    struct slice name = slice_of(NULL, 0);
    switch (query->type) {
#define FIND_NOTHING(body, field)  (void)0
#define FIND_SESSION(body, field)  (void)0
#define FIND_TOTALS(body, field)   (void)0
#define FIND_JOB(body, field)      (void)fsm_job_queue(fsm, &query->body.field, &name)
#define FIND_BATCH(body, field)    (void)fsm_batch_queue(fsm, &query->body.field, &name)
#define FIND_QUEUE(body, field)    name = query->body.field
#define FIND_SCHEDULE(body, field) name = query->body.field
#define X(type, number, function, body, since, kind, verb, object, field) \
    case type: FIND_##object(body, field); break;
        QUERY_TABLE(X)
#undef X
    default: break;
    }
    return name;
}

bool hidden_contents_are_requested(const struct authorization *auth, uint8_t verbs)
{
    const struct rights *rights = &auth->caller->rights;
    if ((rights->somewhere & COMMAND_VERB_OPERATE) == 0) return false;
    if ((rights->somewhere & verbs) == 0) return true;
    /* A rewritten query names one of the caller's own scoped ids. */
    if (auth->fsm == NULL || auth->own.size > 0) return false;
    const struct slice name = object_of(auth->fsm, auth->command);
    return name.size > 0 && !rights_allow(rights, verbs, name) &&
           rights_allow(rights, COMMAND_VERB_OPERATE, name);
}

enum kth_status hidden_contents_reject(struct error *err)
{
    return error_set(err, KTH_ERR_REFUSED,
                     "reading, searching or exporting job contents requires the inspect "
                     "permission; to use operate on jobs without their contents, give no search "
                     "text, and use the dashboard, a current CLI or the HTTP header "
                     "Kathikon-Accept-Hidden: true");
}
