/** The types that the build generates from `norikv-web`. */

export type {
  Broken,
  ClientHistory,
  ClientOperation,
  ClusterFrame,
  ClusterNode,
  Happening,
  MessageItem,
  NodeRole,
  OpenedFile,
  PeerMessage,
  RunEvent,
} from "../../pkg/norikv_web.js";
