/* version.h - The node's version. A test checks that it matches the client library's version.
 * Between releases, it is the next version plus "~dev", which Debian sorts before the release. */
#ifndef KTH_NODE_VERSION_H
#define KTH_NODE_VERSION_H

#define NODE_VERSION "0.4.0~dev"

#endif
