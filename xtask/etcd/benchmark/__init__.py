"""Compares namespaces with etcd. docs/internals/performance/etcd.md has the method."""
