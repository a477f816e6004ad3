/* version.h - of the node; the client library has its own, and a test compares them. Between two
 * releases it is the next one's with ~dev behind it, which Debian sorts before that. */
#ifndef KTH_NODE_VERSION_H
#define KTH_NODE_VERSION_H

#define NODE_VERSION "0.4.0~dev"

#endif
