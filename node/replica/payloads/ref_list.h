/* ref_list.h - A growable array of payload references. A zeroed struct is an empty list. */
#ifndef KTH_NODE_REPLICA_PAYLOADS_REF_LIST_H
#define KTH_NODE_REPLICA_PAYLOADS_REF_LIST_H

#include <stdlib.h>
#include <string.h>

#include "raft_fsm/base/memory.h"
#include "raft_fsm/base/payload_ref.h"

struct ref_list {
    struct payload_ref *at;
    size_t count;
    size_t capacity;
};

static inline void ref_list_add(struct ref_list *list, const struct payload_ref *ref)
{
    if (list->count == list->capacity) {
        list->capacity = 2 * list->capacity + 16;
        list->at = memory_resize(list->at, list->capacity * sizeof(*list->at));
    }
    list->at[list->count++] = *ref;
}

/* Sorts the list by address and removes repeated references. */
static inline void ref_list_sort(struct ref_list *list)
{
    size_t kept = 0;
    if (list->count > 1) qsort(list->at, list->count, sizeof(*list->at), payload_ref_compare);
    for (size_t i = 0; i < list->count; i++) {
        bool repeats = kept > 0 && list->at[kept - 1].address == list->at[i].address;
        if (!repeats) list->at[kept++] = list->at[i];
    }
    list->count = kept;
}

/* Returns the position of @ref in the sorted @list, or SIZE_MAX. */
static inline size_t ref_list_find(const struct ref_list *list, const struct payload_ref *ref)
{
    if (list->count == 0) return SIZE_MAX;
    const struct payload_ref *found =
        bsearch(ref, list->at, list->count, sizeof(*list->at), payload_ref_compare);
    return found == NULL ? SIZE_MAX : (size_t)(found - list->at);
}

/* Removes @ref from the sorted @list if it is there. */
static inline void ref_list_remove(struct ref_list *list, const struct payload_ref *ref)
{
    size_t at = ref_list_find(list, ref);
    if (at == SIZE_MAX) return;
    list->count--;
    memmove(list->at + at, list->at + at + 1, (list->count - at) * sizeof(*list->at));
}

static inline void ref_list_release(struct ref_list *list)
{
    free(list->at);
    *list = (struct ref_list){.count = 0};
}

/* Replaces the contents of @to with those of @from, which becomes empty. */
static inline void ref_list_move(struct ref_list *to, struct ref_list *from)
{
    free(to->at);
    *to = *from;
    *from = (struct ref_list){.count = 0};
}

#endif
