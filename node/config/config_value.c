#include "node/config/config_internal.h"

#include <ctype.h>
#include <inttypes.h>
#include <stddef.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "raft_fsm/base/text.h"
#include "rpc/json/user_input.h"

/* Parses an unsigned decimal number. Returns a pointer past the digits, or NULL if there are no
 * digits or the number overflows. */
static const char *number_parse(const char *text, uint64_t *number_out)
{
    uint64_t number = 0;
    const char *at = text;
    for (; *at >= '0' && *at <= '9'; at++) {
        uint64_t digit = (uint64_t)(*at - '0');
        if (number > (UINT64_MAX - digit) / 10) return NULL;
        number = number * 10 + digit;
    }
    if (at == text) return NULL;
    *number_out = number;
    return at;
}

static bool unit_apply(const char *unit, uint64_t *number)
{
    static const char letters[] = "KMG";
    unit += strspn(unit, " ");
    if (*unit == '\0') return true;
    const char *letter = strchr(letters, toupper((unsigned char)*unit));
    if (letter == NULL || (unit[1] != '\0' && strcmp(unit + 1, "iB") != 0)) return false;
    for (const char *at = letters; at <= letter; at++) {
        if (*number > UINT64_MAX / 1024) return false;
        *number *= 1024;
    }
    return true;
}

static void size_show(uint64_t bytes, char text[32])
{
    static const char *const units[] = {"", "K", "M", "G"};
    size_t unit = 0;
    while (unit < 3 && bytes > 0 && bytes % 1024 == 0) {
        bytes /= 1024;
        unit++;
    }
    (void)snprintf(text, 32, "%llu%s", (unsigned long long)bytes, units[unit]);
}

void config_value_range(const struct config_key *key, char text[CONFIG_RANGE_TEXT])
{
    char low[32];
    char high[32];
    const char *fixed = NULL;
    switch (key->type) {
    case CONFIG_TEXT: fixed = "a string of 1 to 4095 bytes"; break;
    case CONFIG_ADDRESS: fixed = "an address, host:port or [IPv6]:port"; break;
    case CONFIG_ADDRESSES:
        fixed = "up to 8 addresses (host:port or [IPv6]:port), separated by spaces or commas";
        break;
    case CONFIG_QUEUES:
        fixed = "queue names or prefixes with a final *, separated by commas";
        break;
    case CONFIG_HOSTS: fixed = "host names, separated by spaces or commas"; break;
    case CONFIG_BOOL: fixed = "yes or no"; break;
    case CONFIG_LEVEL: fixed = "error, warning, info or debug"; break;
    case CONFIG_MEMBERS_LIST:
        fixed = "a list like 1=host:port 2=host:port 3=host:port, of at most 16 nodes";
        break;
    case CONFIG_SIZE:
        size_show(key->min, low);
        size_show(key->max, high);
        (void)snprintf(text, CONFIG_RANGE_TEXT,
                       "%s to %s (bytes, with an optional K, M or G suffix)", low, high);
        return;
    case CONFIG_NUMBER:
    case CONFIG_MS:
        (void)snprintf(text, CONFIG_RANGE_TEXT, "%llu to %llu%s", (unsigned long long)key->min,
                       (unsigned long long)key->max, key->type == CONFIG_MS ? " (ms)" : "");
        return;
    }
    (void)snprintf(text, CONFIG_RANGE_TEXT, "%s", fixed);
}

/* Returns KTH_ERR_INVALID with a message that describes the valid values of @key. */
static enum kth_status reject(struct error *err, const struct config_key *key)
{
    char range[CONFIG_RANGE_TEXT];
    config_value_range(key, range);
    return error_set(err, KTH_ERR_INVALID, "it must be %s", range);
}

static enum kth_status number_set(const struct config_key *key, const char *text, void *field,
                                  struct error *err)
{
    uint64_t number = 0;
    if (text[0] == '\0' && key->type == CONFIG_NUMBER && key->default_text[0] == '\0') {
        memcpy(field, &number, sizeof(number)); /* An empty value unsets an optional number. */
        return KTH_OK;
    }
    const char *rest = number_parse(text, &number);
    bool good = rest != NULL && *rest == '\0';
    if (rest != NULL && key->type == CONFIG_SIZE) good = unit_apply(rest, &number);
    if (!good && key->type == CONFIG_MS) good = user_input_span(text, &number);
    if (!good) return reject(err, key);
    if (number > 0 && number < key->min && key->offset == offsetof(struct config, hold_level)) {
        return error_set(err, KTH_ERR_INVALID,
                         "this release needs level %" PRIu64 ": remove the hold if the cluster has "
                         "that level. Otherwise, reinstall the old release, and follow the upgrade "
                         "runbook",
                         key->min);
    }
    if (number < key->min || number > key->max) return reject(err, key);
    memcpy(field, &number, sizeof(number));
    return KTH_OK;
}

static enum kth_status address_set(const char *text, void *field, struct error *err)
{
    struct address address;
    enum kth_status status = address_parse(text, &address, err);
    if (status != KTH_OK) return status;
    /* The text fits, because address_parse() checked its length. */
    memcpy(field, text, strlen(text) + 1);
    return KTH_OK;
}

static enum kth_status addresses_set(const struct config_key *key, const char *text, char *field,
                                     struct error *err)
{
    char all[ADDRESSES_TEXT_MAX + 1] = "";
    char one[ADDRESS_TEXT_MAX + 2];
    size_t used = 0;
    unsigned count = 0;
    for (const char *at = text; address_next(&at, one); count++) {
        struct address address;
        if (count == ADDRESSES_MAX) {
            return error_set(err, KTH_ERR_INVALID, "the list has more than %u addresses",
                             ADDRESSES_MAX);
        }
        enum kth_status status = address_parse(one, &address, err);
        if (status != KTH_OK) return status;
        used += (size_t)snprintf(all + used, sizeof(all) - used, "%s%s", used > 0 ? "," : "", one);
    }
    if (count == 0 && key->default_text[0] != '\0') return reject(err, key);
    memcpy(field, all, used + 1);
    return KTH_OK;
}

/* Parses one list item of the form "1=host:port" and adds it to @members. */
static enum kth_status member_add(struct config_members *members, const char *text, size_t size,
                                  struct error *err)
{
    char item[ADDRESS_TEXT_MAX + 32];
    struct config_member member = {0};
    if (size >= sizeof(item)) {
        return error_set(err, KTH_ERR_INVALID, "an address is longer than %u bytes",
                         ADDRESS_TEXT_MAX);
    }
    memcpy(item, text, size);
    item[size] = '\0';
    const char *rest = number_parse(item, &member.id);
    if (rest == NULL || *rest != '=' || member.id == 0) {
        return error_set(err, KTH_ERR_INVALID,
                         "'%.80s' must have the form ID=host:port, with an id of at least 1", item);
    }
    enum kth_status status = address_set(rest + 1, member.address, err);
    if (status != KTH_OK) return status;
    for (uint32_t i = 0; i < members->count; i++) {
        if (members->at[i].id == member.id) {
            return error_set(err, KTH_ERR_INVALID, "node %llu is listed twice",
                             (unsigned long long)member.id);
        }
        if (strcmp(members->at[i].address, member.address) == 0) {
            return error_set(
                err, KTH_ERR_INVALID,
                "nodes %llu and %llu have the same address: give each node its own host or port",
                (unsigned long long)members->at[i].id, (unsigned long long)member.id);
        }
    }
    if (members->count == CONFIG_MEMBERS_MAX) {
        return error_set(err, KTH_ERR_INVALID, "the list has more than %u nodes",
                         CONFIG_MEMBERS_MAX);
    }
    members->at[members->count++] = member;
    return KTH_OK;
}

static enum kth_status members_set(const char *text, struct config_members *field,
                                   struct error *err)
{
    static const char separators[] = " \t,";
    struct config_members members = {0};
    for (const char *at = text + strspn(text, separators); *at != '\0';
         at += strspn(at, separators)) {
        size_t size = strcspn(at, separators);
        enum kth_status status = member_add(&members, at, size, err);
        if (status != KTH_OK) return status;
        at += size;
    }
    *field = members;
    return KTH_OK;
}

static enum kth_status text_set(const struct config_key *key, const char *text, char *field,
                                struct error *err)
{
    size_t size = strlen(text);
    if (size == 0 || size >= CONFIG_PATH_MAX) return reject(err, key);
    memcpy(field, text, size + 1);
    return KTH_OK;
}

static enum kth_status bool_set(const struct config_key *key, const char *text, void *field,
                                struct error *err)
{
    static const char *const words[] = {"no", "yes", "false", "true", "off", "on", "0", "1"};
    for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++) {
        bool yes = i % 2 == 1;
        if (strcasecmp(text, words[i]) != 0) continue;
        memcpy(field, &yes, sizeof(yes));
        return KTH_OK;
    }
    return reject(err, key);
}

static bool is_queue_list(const char *text)
{
    while (*text != '\0') {
        size_t size = strcspn(text, ", \t");
        struct slice name = slice_of(text, size > 0 && text[size - 1] == '*' ? size - 1 : size);
        if (name.size > 0 && !text_is_queue_name(name)) return false;
        text += size > 0 ? size : 1;
    }
    return true;
}

bool config_value_is_list(const struct config_key *key)
{
    return key->type == CONFIG_ADDRESSES || key->type == CONFIG_HOSTS ||
           key->type == CONFIG_QUEUES || key->type == CONFIG_MEMBERS_LIST;
}

/* Returns true if @word looks like "2=host:port" or "host:port". A time such as "12:30" does not
 * count. */
static bool is_item(const char *word, size_t size)
{
    size_t digits = strspn(word, "0123456789");
    size_t port = size;
    if (digits > 0 && word[digits] == '=') return true;
    while (port > 0 && isdigit((unsigned char)word[port - 1]) != 0) {
        port--;
    }
    return port > 1 && port < size && word[port - 1] == ':' && digits + 1 < port;
}

bool config_value_hides_items(const char *line)
{
    static const char between[] = " \t\r\n,;";
    const char *at = line + strspn(line, " \t");
    if (*at == '#' || *at == ';') return false;
    at = strchr(at, ';');
    while (at != NULL && at[-1] != ' ' && at[-1] != '\t') {
        at = strchr(at + 1, ';');
    }
    if (at == NULL) return false;
    at += strspn(at, between);
    if (is_item(at, strcspn(at, between))) return true;
    /* The text after the semicolon counts as a list of host names only if every word contains a
     * dot. */
    bool any = false;
    for (; *at != '\0' && *at != '#'; at += strspn(at, between)) {
        size_t size = strcspn(at, between);
        size_t dot = strcspn(at, ".");
        if (dot == 0 || dot + 1 >= size) return false;
        any = true;
        at += size;
    }
    return any;
}

bool config_path_exists(const char *given)
{
    char path[CONFIG_VALUE_MAX];
    const struct slice plain = user_input_plain(slice_text(given));
    (void)snprintf(path, sizeof path, "%.*s", (int)plain.size, (const char *)plain.data);
    return access(given, F_OK) == 0 || access(path, F_OK) == 0;
}

static bool is_quote(char c)
{
    return c == '"' || c == '\'';
}

/* Copies @given to @text_out without its surrounding quotes and whitespace. The path of an existing
 * file is copied unchanged, because a node's data may be there. If @key takes a list, semicolons
 * become commas, and the items lose their quotes. */
static void normalize(const struct config_key *key, const char *given,
                      char text_out[CONFIG_VALUE_MAX])
{
    struct slice plain = user_input_plain(slice_text(given));
    bool is_list = config_value_is_list(key);
    if (key->type == CONFIG_TEXT && access(given, F_OK) == 0) plain = slice_text(given);
    for (size_t i = 0; i < plain.size; i++) {
        char c = (char)plain.data[i];
        if (is_list && c == ';') c = ',';
        if (!is_list || !is_quote(c)) *text_out++ = c;
    }
    *text_out = '\0';
}

static enum kth_status path_set(const struct config_key *key, const char *text, char *field,
                                struct error *err)
{
    size_t size = strlen(text);
    const char *why = NULL;
    bool is_pair = size > 1 && text[0] == text[size - 1];
    if (size > 0 && !is_pair && (is_quote(text[0]) || is_quote(text[size - 1]))) {
        why = "a quote is unmatched: add or remove a quote";
    }
    if (strchr(text, '\r') != NULL) why = "it has a bare carriage return: use LF line endings";
    if (why != NULL && access(text, F_OK) != 0) return error_set(err, KTH_ERR_INVALID, "%s", why);
    return text_set(key, text, field, err);
}

/* Returns true if each item of @text can be a host, which may have a port or be a URL. */
static bool is_host_list(const char *text)
{
    static const char separators[] = ", \t";
    for (text += strspn(text, separators); *text != '\0'; text += strspn(text, separators)) {
        const size_t size = strcspn(text, separators);
        bool has_brackets = memchr(text, '[', size) != NULL;
        if (has_brackets != (memchr(text, ']', size) != NULL)) return false;
        if (has_brackets && memchr(text, ':', size) == NULL) return false;
        for (size_t i = 0; i < size; i++) {
            if (!isalnum((unsigned char)text[i]) && strchr(".-_:/[]%", text[i]) == NULL) {
                return false;
            }
        }
        text += size;
    }
    return true;
}

enum kth_status config_value_set(struct config *config, const struct config_key *key,
                                 const char *given, struct error *err)
{
    char text[CONFIG_VALUE_MAX];
    normalize(key, given, text);
    if (text[0] == '~' && (text[1] == '/' || text[1] == '\0') && access(text, F_OK) != 0) {
        return error_set(err, KTH_ERR_INVALID,
                         "use an absolute path, because only a shell expands ~");
    }
    char *field = (char *)config + key->offset;
    enum log_level level = LOG_LEVEL_INFO;
    switch (key->type) {
    case CONFIG_QUEUES:
        return is_queue_list(text) ? text_set(key, text, field, err) : reject(err, key);
    case CONFIG_HOSTS:
        return is_host_list(text) ? text_set(key, text, field, err) : reject(err, key);
    case CONFIG_TEXT: return path_set(key, text, field, err);
    case CONFIG_ADDRESS:
        if (text[0] != '\0') return address_set(text, field, err);
        *field = '\0'; /* An empty value selects the default. */
        return KTH_OK;
    case CONFIG_ADDRESSES: return addresses_set(key, text, field, err);
    case CONFIG_NUMBER:
    case CONFIG_MS:
    case CONFIG_SIZE: return number_set(key, text, field, err);
    case CONFIG_BOOL: return bool_set(key, text, field, err);
    case CONFIG_LEVEL:
        for (char *at = text; *at != '\0'; at++) {
            *at = (char)tolower((unsigned char)*at);
        }
        if (!log_level_parse(text, &level)) return reject(err, key);
        memcpy(field, &level, sizeof(level));
        return KTH_OK;
    case CONFIG_MEMBERS_LIST: return members_set(text, (struct config_members *)(void *)field, err);
    }
    return KTH_ERR_INVALID;
}
