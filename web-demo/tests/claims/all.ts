/** The claims of all lessons, by step name. */

import type { Claims } from "./evidence";
import { elections } from "./elections";
import { partitions } from "./partitions";
import { replication } from "./replication";
import { swim } from "./swim";
import { transfer } from "./transfer";

export const CLAIMS: Claims = { ...replication, ...elections, ...partitions, ...swim, ...transfer };
