/* config_internal.h - what the files behind config.h share. Pure, but for pem_check(). */
#ifndef KTH_NODE_CONFIG_CONFIG_INTERNAL_H
#define KTH_NODE_CONFIG_CONFIG_INTERNAL_H

#include "node/config/config.h"

#define CONFIG_RANGE_TEXT 160u

/* Parses @given as @key's, whatever quotes and blanks are around it, and stores it in @config. KTH_ERR_INVALID: @err says
 * what it must be, without naming key or source. */
enum kth_status config_value_set(struct config *config, const struct config_key *key,
                                 const char *given, struct error *err);

/* True if a value of @key may have several items. */
bool config_value_is_list(const struct config_key *key);

/* True if what stands behind " ;" in a line of the file is items, as in "members = 1=a:1 ; 2=b:1", and no comment. */
bool config_value_hides_items(const char *line);

/* Writes what a value of @key must be, for errors and --help: "100 to 60000 (ms)". */
void config_value_range(const struct config_key *key, char text[CONFIG_RANGE_TEXT]);

/* Fills in the settings that follow from others, then refuses those that contradict each other or
 * would open this node to strangers without having been asked to. */
enum kth_status config_complete(struct config *config, struct error *err);

/* Whether the files of tls_cert and tls_key hold what these settings want, as far as their text tells it: the library that
 * reads them has one word for many faults. KTH_ERR_INVALID: @err names the file, the fault and its cure. What cannot be read
 * here is not judged. */
enum kth_status pem_check(const struct config *config, struct error *err);

#endif
