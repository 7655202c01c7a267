//! Finds import cycles.
//!
//! The check runs once per module. The nodes of its graph are the module's own code and its
//! children, each child with all its descendants.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use crate::tree::{Dependency, ModuleTree};

/// For each node, the nodes that it uses, with one example of such a use.
type Graph<'a> = BTreeMap<&'a [String], BTreeMap<&'a [String], &'a Dependency>>;

/// Describes the shortest cycle through each module that is on one.
pub fn find(tree: &ModuleTree) -> BTreeSet<String> {
    let dependencies = tree.dependencies();
    let mut graphs: BTreeMap<&[String], Graph<'_>> = BTreeMap::new();
    for dependency in &dependencies {
        let Dependency { from, to, .. } = dependency;
        let shared = from.iter().zip(to).take_while(|(from, to)| from == to).count();
        let [source, target] = [from, to].map(|path| &path[..path.len().min(shared + 1)]);
        let graph = graphs.entry(&from[..shared]).or_default();
        graph.entry(source).or_default().insert(target, dependency);
    }
    let cycles = graphs.values().flat_map(|graph| graph.keys().map(|node| through(graph, node)));
    cycles.flatten().collect()
}

fn through(graph: &Graph<'_>, start: &[String]) -> Option<String> {
    let mut seen = BTreeSet::new();
    let mut queue = VecDeque::from([(start, Vec::new())]);
    while let Some((node, route)) = queue.pop_front() {
        for (next, dependency) in graph.get(node).into_iter().flatten() {
            let mut route = [route.as_slice(), &[dependency.to_string()]].concat();
            if *next == start {
                route.sort();
                return Some(route.join("; "));
            }
            if seen.insert(*next) {
                queue.push_back((*next, route));
            }
        }
    }
    None
}

#[test]
fn a_cycle_is_found_through_reexports_macros_and_parents() {
    let cycles =
        |source| find(&ModuleTree::of_source(source).unwrap()).into_iter().collect::<Vec<_>>();
    assert_eq!(
        cycles(
            "pub use b::inner::B;
             mod a { pub struct A(crate::B); }
             mod b { pub mod inner { pub struct B; fn f() { dbg!(super::super::a::A); } } }"
        ),
        ["a uses b::inner::B; b::inner uses a::A"]
    );
    assert_eq!(
        cycles(
            "struct Shared; fn run() { user::f() } mod user { use super::*; fn f(_: Shared) {} }"
        ),
        ["crate uses user::f; user uses crate::Shared"]
    );
}

#[test]
fn reexports_and_tests_make_no_cycle() {
    let source = "struct Shared; pub use user::User;
        mod user { pub struct User(super::Shared); }
        #[cfg(test)] fn helper(_: User) {}
        #[cfg(test)] mod tests { fn f(_: super::User) {} }";
    let tree = ModuleTree::of_source(source).unwrap();
    assert_eq!(tree.dependencies().len(), 1);
    assert_eq!(find(&tree), BTreeSet::new());
}
