/* Debian's static GnuTLS and libpq refer to PKCS #11, Kerberos and LDAP libraries, which the static
 * programs leave out. If a later Debian needs another function, linking fails and names it. */
#include <stdio.h>
#include <sysexits.h>
#include <unistd.h>

/* The configuration files of OpenSSL and GnuTLS can name modules. Those are built for the machine's
 * glibc, so every dlopen() fails instead of loading them. */
void *absent_dlopen(const char *path, int flags) __asm__("__wrap_dlopen");
void *absent_dlopen(const char *path, int flags)
{
    (void)path;
    (void)flags;
    return NULL;
}

/* libpq calls this on every TCP connection. Without credentials, it goes on without Kerberos. */
unsigned gss_acquire_cred(void);
unsigned gss_acquire_cred(void)
{
    return 7u << 16; /* GSS_S_NO_CRED in RFC 2744. */
}
void *GSS_C_NT_HOSTBASED_SERVICE;

static void absent(void)
{
    (void)fputs("This build of Kathikon does not support PKCS #11, Kerberos or ldap:// service "
                "files. Use the Debian packages, or build from source.\n",
                stderr);
    _exit(EX_CONFIG);
}

#define ABSENT(name) void name(void) __attribute__((alias("absent")))
ABSENT(p11_kit_config_option);
ABSENT(p11_kit_iter_add_filter);
ABSENT(p11_kit_iter_begin_with);
ABSENT(p11_kit_iter_free);
ABSENT(p11_kit_iter_get_attributes);
ABSENT(p11_kit_iter_get_object);
ABSENT(p11_kit_iter_new);
ABSENT(p11_kit_iter_next);
ABSENT(p11_kit_message);
ABSENT(p11_kit_module_finalize);
ABSENT(p11_kit_module_get_flags);
ABSENT(p11_kit_module_get_name);
ABSENT(p11_kit_module_load);
ABSENT(p11_kit_module_release);
ABSENT(p11_kit_modules_load);
ABSENT(p11_kit_pin_file_callback);
ABSENT(p11_kit_pin_get_length);
ABSENT(p11_kit_pin_get_value);
ABSENT(p11_kit_pin_new_for_string);
ABSENT(p11_kit_pin_register_callback);
ABSENT(p11_kit_pin_request);
ABSENT(p11_kit_pin_unref);
ABSENT(p11_kit_pin_unregister_callback);
ABSENT(p11_kit_space_strdup);
ABSENT(p11_kit_space_strlen);
ABSENT(p11_kit_strerror);
ABSENT(p11_kit_uri_format);
ABSENT(p11_kit_uri_free);
ABSENT(p11_kit_uri_get_attribute);
ABSENT(p11_kit_uri_get_attributes);
ABSENT(p11_kit_uri_get_module_info);
ABSENT(p11_kit_uri_get_pin_source);
ABSENT(p11_kit_uri_get_pin_value);
ABSENT(p11_kit_uri_get_token_info);
ABSENT(p11_kit_uri_match_module_info);
ABSENT(p11_kit_uri_match_token_info);
ABSENT(p11_kit_uri_new);
ABSENT(p11_kit_uri_parse);
ABSENT(p11_kit_uri_set_attribute);
ABSENT(gss_delete_sec_context);
ABSENT(gss_display_status);
ABSENT(gss_import_name);
ABSENT(gss_init_sec_context);
ABSENT(gss_release_buffer);
ABSENT(gss_release_cred);
ABSENT(gss_release_name);
ABSENT(gss_unwrap);
ABSENT(gss_wrap);
ABSENT(gss_wrap_size_limit);
ABSENT(ldap_count_entries);
ABSENT(ldap_err2string);
ABSENT(ldap_first_entry);
ABSENT(ldap_get_values_len);
ABSENT(ldap_init);
ABSENT(ldap_msgfree);
ABSENT(ldap_result);
ABSENT(ldap_search_st);
ABSENT(ldap_set_option);
ABSENT(ldap_simple_bind);
ABSENT(ldap_unbind);
ABSENT(ldap_value_free_len);
