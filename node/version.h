/* version.h - The node's version. A test checks that it matches the client library's version.
 * Once the product changes after a release, the version is the number of the next release followed
 * by "~dev". Debian sorts such a version before the release itself. */
#ifndef KTH_NODE_VERSION_H
#define KTH_NODE_VERSION_H

#define NODE_VERSION "0.12.0~dev"

#endif
