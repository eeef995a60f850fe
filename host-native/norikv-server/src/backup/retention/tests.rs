use super::*;
use crate::backup::errors::Damage;
use crate::backup::manifest::tests::manifest;

/// A word for each backup, from 1 on: its cluster's letter and its base, `damaged` or `unread`.
fn outdated_of_a(backups: &str, keep: usize) -> Vec<u64> {
    let mut catalog = Catalog::default();
    for (number, word) in (1..).zip(backups.split(' ')) {
        let mut backup = manifest();
        (backup.number, backup.since) = (number, word[1..].parse().ok());
        backup.cluster = word[..1].to_owned();
        let read = match word {
            "damaged" => Err(Damage(String::new()).into()),
            "unread" => Err(anyhow::anyhow!("no answer")),
            _ => Ok(backup),
        };
        catalog.add(number, read);
    }
    outdated(&catalog, "a", keep)
}

#[test]
fn the_newest_full_backup_stays() {
    assert_eq!(outdated_of_a("a a a a1 a4", 1), [2]);
}

#[test]
fn backups_of_another_cluster_do_not_count() {
    assert_eq!(outdated_of_a("a a a b b b", 2), [1]);
}

#[test]
fn backups_that_cannot_be_restored_do_not_count() {
    assert_eq!(outdated_of_a("a a a2 damaged a4 a5", 2), [1]);
}

#[test]
fn an_unread_manifest_keeps_its_possible_bases_while_it_is_needed() {
    assert!(outdated_of_a("a a unread", 1).is_empty());
    assert_eq!(outdated_of_a("a unread a a a2", 1), [3]);
    assert_eq!(outdated_of_a("a unread a2 a", 1), [3, 1]);
}

#[test]
fn the_last_backup_with_namespaces_outlasts_those_that_could_not_read_them() {
    let mut catalog = Catalog::default();
    for number in 1..=4 {
        let mut backup = manifest();
        (backup.number, backup.since) = (number, None);
        backup.cluster = "a".to_owned();
        backup.without_namespaces = number > 2;
        if number == 2 {
            backup.omitted_namespaces.push(Name::default());
        }
        catalog.add(number, Ok(backup));
    }
    assert_eq!(outdated(&catalog, "a", 1), [3, 1]);
}
