/* config_internal.h - Internal functions that parse and validate settings. */
#ifndef KTH_NODE_CONFIG_CONFIG_INTERNAL_H
#define KTH_NODE_CONFIG_CONFIG_INTERNAL_H

#include "node/config/config.h"

#define CONFIG_RANGE_TEXT 160u

/* Parses @given as the value of @key and stores it in @config. Ignores surrounding quotes and
 * whitespace. Returns KTH_ERR_INVALID with a message that describes the valid values, but does not
 * name the key or the source. */
enum kth_status config_value_set(struct config *config, const struct config_key *key,
                                 const char *given, struct error *err);

/* Returns true if @key takes a list. */
bool config_value_is_list(const struct config_key *key);

/* Returns true if the text after " ;" in @line looks like list items, as in "members = 1=a:1 ;
 * 2=b:1". The INI parser would silently drop those items as a comment. */
bool config_value_hides_items(const char *line);

/* Describes the valid values of @key for errors and --help, such as "100 to 60000 (ms)". */
void config_value_range(const struct config_key *key, char text[CONFIG_RANGE_TEXT]);

/* Clears the TLS files if they are a client's, every address is on loopback, and no other setting
 * needs TLS. Call this only if the files come from the environment, which clients read too. */
void config_ignore_client_tls(struct config *config);

/* Fills in the settings whose defaults depend on other settings, and rejects conflicting settings.
 * Unless `insecure` is set, also rejects settings that would expose an unencrypted port to other
 * machines. */
enum kth_status config_complete(struct config *config, struct error *err);

/* Checks the files tls_cert and tls_key for common mistakes, because the TLS library reports many
 * different problems with the same error. Returns KTH_ERR_INVALID with a message that names the
 * file, the problem and the fix. Unreadable files are skipped. */
enum kth_status pem_check(const struct config *config, struct error *err);

/* Returns true if the file @path has a certificate that only a client can use. */
bool pem_is_client_only(const char *path);

/* Returns true if @given names an existing file, with or without its quotes. Such a path is accepted
 * even if it looks like a mistake, because a node's data may be there. */
bool config_path_exists(const char *given);

#endif
