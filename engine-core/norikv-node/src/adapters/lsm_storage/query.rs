//! Answers queries, each from one view of the LSM.

use bytes::Bytes;
use nori_env::sync::Mutex;
use norikv_protocol::{Listing, Page, Response, WatchPage};
use norikv_types::{GroupId, LogIndex, WallMs};

use super::Inner;
use super::history::{Filter, Keys};
use super::lsm_view::LsmView;
use crate::PortError;
use crate::command::Command;
use crate::ports::{Compacted, EventQuery, Query, QueryResult};
use crate::state_machine::{self, Covered, LockTable, ScanQuery, Sessions, StateMachine};

impl Inner {
    pub(super) fn query(&self, query: &Query) -> Result<QueryResult, PortError> {
        let scan = |groups: &[GroupId], query: ScanQuery<'_>| {
            self.read_with_locks(groups, query.covered(), &|view| {
                let groups = groups.iter().map(|group| (*group, self.shards(*group)));
                state_machine::scan(view, groups, &query).map(response_of)
            })
        };
        match query {
            Query::Get { group, key } => {
                self.read_with_locks(&[*group], Covered::Key(key), &|view| {
                    state_machine::get(view, *group, key)
                })
            }
            Query::GetGroup {
                group,
                keys,
                keys_only,
            } => self.read_with_locks(&[*group], Covered::Keys(keys), &|view| {
                state_machine::get_group(view, *group, keys, *keys_only)
            }),
            Query::List {
                group,
                prefix,
                listing,
                after,
                limit,
                bytes_max,
            } => scan(&[*group], page(prefix, listing, after, *limit, *bytes_max)),
            Query::ScanGroups {
                groups,
                prefix,
                listing,
                after,
                limit,
                bytes_max,
            } => scan(groups, page(prefix, listing, after, *limit, *bytes_max)),
            Query::ScanShards {
                group,
                shard,
                prefix,
                after,
                limit,
                bytes_max,
            } => {
                let all = &Listing::default();
                let query = page(prefix, all, after, *limit, *bytes_max);
                let shards = *shard..self.shards(*group).end;
                self.read_with_locks(&[*group], query.covered(), &|view| {
                    state_machine::scan_shards(view, *group, &shards, &query).map(response_of)
                })
            }
            Query::Count { group, walk } => {
                let covered = Covered::Range(&walk.prefix, Some(&walk.bounds));
                self.read_with_locks(&[*group], covered, &|view| {
                    state_machine::count(view, *group, self.shards(*group).end, walk)
                })
            }
            Query::Timers {
                group,
                from,
                until,
                limit,
            } => state_machine::due_timers(&self.view(&[*group]), *group, from, *until, *limit)
                .map(|timers| self.without_unreadable_timers(timers, *until).into()),
            Query::Namespace { group, query } => self.read_namespace(*group, query),
            Query::Branches { group } => {
                self.read_with_locks(&[*group], Covered::Keys(&[]), &|view| {
                    state_machine::branches(view, *group).map(|all| Response::Branches(all.into()))
                })
            }
            Query::Inspect(inspection) => self.inspect(inspection, true),
            Query::Pinned(query) => self.scan_pinned(query),
            Query::Position { group, prefix } => self.position(*group, prefix),
            Query::Growth {
                group,
                command,
                since,
            } => self.try_out(*group, command, *since, |machine, command| {
                machine.growth(command)
            }),
            Query::DryRun {
                group,
                command,
                since,
            } => {
                // Every command reads the locks. A frozen group passes, and applies the command later.
                if !self.replica(*group).locks.lock().is_loaded() {
                    LockTable::load(&LsmView::new(&self.lsm), *group, LogIndex(0))?;
                }
                self.try_out(*group, command, *since, |machine, command| {
                    machine.dry_run(command).map(|()| Response::Absent)
                })
            }
        }
    }

    pub(super) fn query_in_memory(&self, query: &Query) -> Option<QueryResult> {
        match query {
            Query::Get { group, key } => self.read_in_memory(*group, Covered::Key(key), |view| {
                state_machine::get(view, *group, key)
            }),
            // More keys would delay the node's thread.
            Query::GetGroup {
                group,
                keys,
                keys_only,
            } if keys.len() <= 32 => self.read_in_memory(*group, Covered::Keys(keys), |view| {
                state_machine::get_group(view, *group, keys, *keys_only)
            }),
            Query::Namespace { group, query } if query.lookup.is_point() => {
                self.read_namespace_in_memory(*group, query)
            }
            Query::Inspect(inspection) if self.is_quick(inspection) => {
                self.inspect(inspection, false).ok()
            }
            Query::GetGroup { .. }
            | Query::Inspect(_)
            | Query::Pinned(_)
            | Query::Namespace { .. }
            | Query::List { .. }
            | Query::ScanGroups { .. }
            | Query::ScanShards { .. }
            | Query::Count { .. }
            | Query::Timers { .. }
            | Query::Branches { .. }
            | Query::Position { .. }
            | Query::Growth { .. }
            | Query::DryRun { .. } => None,
        }
    }

    pub(super) fn events(&self, query: &EventQuery) -> Result<WatchPage, Compacted> {
        match query {
            EventQuery::Watch {
                positions,
                prefix,
                limit,
                bytes_max,
                expiries,
            } => {
                let filter = Filter {
                    keys: Keys::Prefix(prefix),
                    expiries: *expiries,
                };
                self.histories.watch(positions, filter, *limit, *bytes_max)
            }
            EventQuery::Changes {
                positions,
                keys,
                bytes_max,
            } => {
                let filter = Filter {
                    keys: Keys::Set(keys),
                    expiries: true,
                };
                self.histories
                    .watch(positions, filter, u32::MAX, *bytes_max)
            }
        }
    }

    /// Passes `command` to `run`, with a machine whose changes are dropped. A retry has no growth, and is not run.
    fn try_out(
        &self,
        group: GroupId,
        command: &[u8],
        since: Option<WallMs>,
        run: impl FnOnce(StateMachine<'_, LsmView<'_>>, Command) -> Result<Response, PortError>,
    ) -> Result<QueryResult, PortError> {
        let nothing = Response::Growth {
            added_bytes: 0,
            written_bytes: 0,
        };
        let Ok(command) = Command::decode(command) else {
            return Ok(nothing.into());
        };
        // Applies hold this lock, so the view agrees with the sessions.
        let mut sessions = self.replica(group).sessions.lock();
        let view = LsmView::new(&self.lsm);
        let record = self.replica(group).positions.lock().last();
        // A dry run meets no lock, and must not change the group's table.
        let (shards, no_locks) = (self.shards(group), &Mutex::new(LockTable::empty()));
        let machine = StateMachine::new(
            &view,
            group,
            shards.clone(),
            record,
            &mut sessions,
            no_locks,
        );
        if machine.may_repeat(&command, since)? {
            return Ok(nothing.into());
        }
        // Applies must not wait while values are read from the disk.
        drop(sessions);
        let unused = &mut Sessions::new(1);
        run(
            StateMachine::new(&view, group, shards, record, unused, no_locks),
            command,
        )
        .map(QueryResult::from)
    }
}

pub(super) fn response_of(mut page: Page) -> Response {
    for item in &mut page.items {
        state_machine::detach(&mut item.key);
        state_machine::detach(&mut item.value);
    }
    Response::Page(page)
}

fn page<'a>(
    prefix: &'a [u8],
    listing: &'a Listing,
    after: &'a Option<Bytes>,
    limit: u32,
    bytes_max: u32,
) -> ScanQuery<'a> {
    ScanQuery {
        prefix,
        listing,
        after: after.as_deref(),
        limit,
        bytes_max,
    }
}
