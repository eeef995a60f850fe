//! A map by group, for state that every request looks up and that rarely gains or loses a group.

use alloc::vec::Vec;
use core::ops::Index;

use norikv_types::GroupId;

/// Sorted by group. Groups are numbered from 0, so a map that has all of them needs no search.
#[derive(Debug)]
pub(crate) struct GroupMap<T>(Vec<(GroupId, T)>);

impl<T> GroupMap<T> {
    pub(crate) const fn new() -> Self {
        Self(Vec::new())
    }

    pub(crate) fn insert(&mut self, group: GroupId, value: T) {
        match self.position(group) {
            Ok(position) => self.0[position].1 = value,
            Err(position) => self.0.insert(position, (group, value)),
        }
    }

    pub(crate) fn remove(&mut self, group: GroupId) -> Option<T> {
        Some(self.0.remove(self.position(group).ok()?).1)
    }

    pub(crate) fn get_mut(&mut self, group: GroupId) -> Option<&mut T> {
        let position = self.position(group).ok()?;
        Some(&mut self.0[position].1)
    }

    pub(crate) fn values_mut(&mut self) -> impl Iterator<Item = &mut T> {
        self.0.iter_mut().map(|(_, value)| value)
    }

    pub(crate) fn get(&self, group: GroupId) -> Option<&T> {
        Some(&self.0[self.position(group).ok()?].1)
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = (&GroupId, &T)> + Clone {
        self.0.iter().map(|(group, value)| (group, value))
    }

    pub(crate) fn keys(&self) -> impl Iterator<Item = &GroupId> {
        self.0.iter().map(|(group, _)| group)
    }

    pub(crate) fn values(&self) -> impl Iterator<Item = &T> + Clone {
        self.0.iter().map(|(_, value)| value)
    }

    /// The values of `first` and of all later groups.
    pub(crate) fn values_from(&self, first: GroupId) -> impl Iterator<Item = &T> {
        let (Ok(start) | Err(start)) = self.position(first);
        self.0[start..].iter().map(|(_, value)| value)
    }

    pub(crate) const fn len(&self) -> usize {
        self.0.len()
    }

    pub(crate) const fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    fn position(&self, group: GroupId) -> Result<usize, usize> {
        position_of(&self.0, group, |(group, _)| *group)
    }
}

/// Where `group` is among `entries`, whose groups ascend, or else where it belongs.
pub(crate) fn position_of<T>(
    entries: &[T],
    group: GroupId,
    group_of: impl Fn(&T) -> GroupId,
) -> Result<usize, usize> {
    let dense = group.0 as usize;
    match entries.get(dense) {
        Some(entry) if group_of(entry) == group => Ok(dense),
        _ => entries.binary_search_by_key(&group, group_of),
    }
}

impl<T> FromIterator<(GroupId, T)> for GroupMap<T> {
    fn from_iter<I: IntoIterator<Item = (GroupId, T)>>(entries: I) -> Self {
        let mut map = Self::new();
        for (group, value) in entries {
            map.insert(group, value);
        }
        map.0.shrink_to_fit();
        map
    }
}

impl<T> Index<GroupId> for GroupMap<T> {
    type Output = T;

    fn index(&self, group: GroupId) -> &T {
        match self.get(group) {
            Some(value) => value,
            None => panic!("{group} is not of this plan"),
        }
    }
}

#[cfg(test)]
mod tests;
