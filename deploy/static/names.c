/* Keeps a static program from loading the machine's name service modules. They belong to the
 * machine's glibc, and can crash a program that contains another. "files" and "dns" are built in. */
#include <nss.h>

__attribute__((constructor)) static void use_builtin_services(void)
{
    (void)__nss_configure_lookup("hosts", "files dns");
    (void)__nss_configure_lookup("services", "files");
    (void)__nss_configure_lookup("passwd", "files");
    (void)__nss_configure_lookup("group", "files");
    (void)__nss_configure_lookup("initgroups", "files");
}
