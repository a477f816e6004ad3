// Keeps the jobs and leases of different clusters apart.
import {shared} from "../base/shared.js";

export const overlap = (ours, theirs) => ours.some(({host, port}) => theirs.some((node) => node.host === host && node.port === port));

// Returns what a client knows about its cluster, in a form that can be sent to a handler's thread or process.
export const clusterOf = ({transport: {cluster, settings: {nodes, isNamedByTask}}}) => ({id: cluster, nodes, isNamedByTask});

// One cluster can have many addresses, and a client learns the cluster's id only from its first response. Until then, other
// addresses count as another cluster only if a task names one of the clients.
function isSame(one, other) {
  if (overlap(one.nodes, other.nodes)) return true;
  return one.id && other.id ? one.id === other.id : !one.isNamedByTask && !other.isNamedByTask;
}

// Returns whether two clients are known to use the same cluster.
export const sharesCluster = ({transport: one}, {transport: other}) =>
  overlap(one.settings.nodes, other.settings.nodes) || (Boolean(one.cluster) && one.cluster === other.cluster);

const credentialsOf = ({transport: {settings: {secret, tls}}}) => JSON.stringify([secret.token, secret.file, tls?.files.cert]);

// Returns whether one client can claim the other's jobs. Other credentials can have other permissions.
export const isEquivalent = (one, other) => sharesCluster(one, other) && credentialsOf(one) === credentialsOf(other);

// Returns whether a worker's pools serve several clusters.
export const spansClusters = (plans) => plans.some(({client}) => !isSame(clusterOf(client), clusterOf(plans[0].client)));

// Returns the caller's running attempt if its job came from the client's cluster, and otherwise null.
export function attemptOn(client) {
  const attempt = shared.attempts.getStore();
  if (!attempt || attempt.ended) return null;
  return isSame(attempt.cluster, clusterOf(client)) ? attempt : null;
}
