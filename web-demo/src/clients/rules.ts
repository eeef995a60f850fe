/** The rules that a visitor can switch off, by the name of the mutant that breaks each. */

/** `view` is the one that shows the fault. */
export const RULES = {
  FollowerDoesNotAsk: {
    name: "Followers do not ask",
    rule: "Before a follower answers a read, it asks the leader what is committed.",
    view: "clients",
  },
  ReadWithoutARound: {
    name: "Leaders trust themselves",
    rule: "Before a leader answers a read, a majority confirms that it still leads.",
    view: "clients",
  },
  VotesTwice: {
    name: "Nodes vote twice",
    rule: "A node gives one vote in a term.",
    view: "cluster",
  },
  NoLogCheck: {
    name: "Any log wins a vote",
    rule: "A node votes only for a candidate whose log is not behind its own.",
    view: "cluster",
  },
  LeaderCountsTwice: {
    name: "Leaders count twice",
    rule: "An entry is committed only when a majority has it on disk.",
    view: "cluster",
  },
  SessionsIgnored: {
    name: "Retries apply again",
    rule: "A write that is retried with its idempotency key takes effect once.",
    view: "cluster",
  },
};

export type Mutant = keyof typeof RULES;

export const isOffered = (name: string): name is Mutant => Object.hasOwn(RULES, name);
