/** The rules that a visitor can switch off, by the name of the mutant that breaks each. */

export const RULES = {
  FollowerDoesNotAsk: {
    name: "Followers do not ask",
    rule: "Before a follower answers a read, it asks the leader what is committed.",
  },
  ReadWithoutARound: {
    name: "Leaders trust themselves",
    rule: "Before a leader answers a read, a majority confirms that it still leads.",
  },
  VotesTwice: { name: "Nodes vote twice", rule: "A node gives one vote in a term." },
  NoLogCheck: {
    name: "Any log wins a vote",
    rule: "A node votes only for a candidate whose log is not behind its own.",
  },
  LeaderCountsTwice: {
    name: "Leaders count twice",
    rule: "An entry is committed only when a majority has it on disk.",
  },
  SessionsIgnored: {
    name: "Retries apply again",
    rule: "A write that is retried with its idempotency key takes effect once.",
  },
};

export type Mutant = keyof typeof RULES;
