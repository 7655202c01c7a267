//! Parses the edit flags in command-line order.

use clap::error::ErrorKind;
use clap::{ArgMatches, Args, Command, Error, FromArgMatches};
use ipnet::IpNet;
use pvecm_core::conf::SectionPath;
use pvecm_core::ids::{IdError, LinkNumber, NodeId, NodeName};

/// The changes, in order.
#[derive(Debug)]
pub struct Steps(pub(super) Vec<Step>);

/// One change.
#[derive(Debug, Clone)]
pub(super) enum Step {
    Set(Setting),
    Unset(Key),
    AddLink(NewLink),
    MoveLink(NewLink),
    RemoveLink(LinkNumber),
    Priority(Priority),
    AddNode(NewNode),
    RemoveNode(NodeName),
}

/// A key and the section that it is in.
#[derive(Debug, Clone)]
pub(super) struct Key {
    pub path: SectionPath,
    pub name: String,
}

/// A key with its new value.
#[derive(Debug, Clone)]
pub(super) struct Setting {
    pub key: Key,
    pub value: String,
}

/// A new link with the nodes' addresses.
#[derive(Debug, Clone)]
pub(super) struct NewLink {
    pub number: LinkNumber,
    pub network: Option<IpNet>,
    pub addresses: Vec<Address>,
}

/// A node's address on a link.
#[derive(Debug, Clone)]
pub(super) struct Address {
    pub node: NodeName,
    pub address: String,
}

/// A link's priority; `None`: corosync's default.
#[derive(Debug, Clone, Copy)]
pub(super) struct Priority {
    pub link: LinkNumber,
    pub value: Option<u8>,
}

/// A node to be added.
#[derive(Debug, Clone)]
pub(super) struct NewNode {
    pub name: NodeName,
    pub id: Option<NodeId>,
    pub votes: u32,
    pub addresses: Vec<(LinkNumber, String)>,
}

/// The edit flags, which clap validates and lists in `--help`. [`Steps`] puts their values in
/// command-line order.
#[derive(Debug, Args)]
#[command(next_help_heading = "Changes, applied in the given order")]
struct Flags {
    /// Set a key, given as a dotted path. An index selects among sections of the same name:
    /// `totem.interface[1].mcastport=5500` sets it in the second one.
    #[arg(long, value_name = "KEY=VALUE", value_parser = setting)]
    set: Vec<Setting>,
    /// Remove a key.
    #[arg(long, value_name = "KEY", value_parser = key)]
    unset: Vec<Key>,
    /// Add a link. Follow it with `--network` or `--address` to set the nodes' addresses.
    #[arg(long, value_name = "N", value_parser = link)]
    add_link: Vec<LinkNumber>,
    /// Give a link other addresses, with `--network` or `--address`. Only a restart of corosync on
    /// all nodes applies them.
    #[arg(long, value_name = "N", value_parser = link)]
    move_link: Vec<LinkNumber>,
    /// The network of the added or moved link. A node without `--address` keeps the host part of its address
    /// on the lowest link, and the command prints the result. It refuses if the existing addresses
    /// are not in one network of the same size.
    #[arg(long, value_name = "CIDR")]
    network: Vec<IpNet>,
    /// A node's address on that link; repeatable, or with commas.
    #[arg(long, value_name = "NODE=ADDRESS", value_delimiter = ',', value_parser = address)]
    address: Vec<Address>,
    /// Remove a link: every node's address on it and its interface section.
    #[arg(long, value_name = "N", value_parser = link)]
    remove_link: Vec<LinkNumber>,
    /// Set a link's priority from 0 to 255; the highest is preferred. `N=default` removes it.
    #[arg(long, value_name = "N=PRIORITY", value_parser = priority)]
    priority: Vec<Priority>,
    /// Add a node: `name=n4,nodeid=4,votes=1,link0=10.0.0.4`, with an address for every link.
    /// `nodeid` defaults to the lowest free ID, and `votes` to 1.
    #[arg(long, value_name = "NODE", value_parser = new_node)]
    add_node: Vec<NewNode>,
    /// Remove a node.
    #[arg(long, value_name = "NAME")]
    remove_node: Vec<NodeName>,
}

enum FlagValue {
    Step(Step),
    Network(IpNet),
    Address(Address),
}

impl Args for Steps {
    fn augment_args(command: Command) -> Command {
        Flags::augment_args(command)
    }

    fn augment_args_for_update(command: Command) -> Command {
        Flags::augment_args_for_update(command)
    }
}

impl FromArgMatches for Steps {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, Error> {
        let new_link = |number| NewLink { number, network: None, addresses: Vec::new() };
        let mut flag_values = Vec::new();
        let step = |step: Step| FlagValue::Step(step);
        flag_values.extend(typed(matches, "set", |setting| step(Step::Set(setting))));
        flag_values.extend(typed(matches, "unset", |key| step(Step::Unset(key))));
        flag_values.extend(typed(matches, "add_link", |link| step(Step::AddLink(new_link(link)))));
        flag_values
            .extend(typed(matches, "move_link", |link| step(Step::MoveLink(new_link(link)))));
        flag_values.extend(typed(matches, "network", FlagValue::Network));
        flag_values.extend(typed(matches, "address", FlagValue::Address));
        flag_values.extend(typed(matches, "remove_link", |link| step(Step::RemoveLink(link))));
        flag_values.extend(typed(matches, "priority", |priority| step(Step::Priority(priority))));
        flag_values.extend(typed(matches, "add_node", |node| step(Step::AddNode(node))));
        flag_values.extend(typed(matches, "remove_node", |node| step(Step::RemoveNode(node))));
        flag_values.sort_by_key(|(at, _)| *at);
        let mut steps = Vec::new();
        for (_, flag_value) in flag_values {
            take(&mut steps, flag_value)?;
        }
        Ok(Self(steps))
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), Error> {
        *self = Self::from_arg_matches(matches)?;
        Ok(())
    }
}

/// The values of a flag with their positions on the command line.
fn typed<T: Clone + Send + Sync + 'static>(
    matches: &ArgMatches,
    flag: &str,
    flag_value: impl Fn(T) -> FlagValue,
) -> Vec<(usize, FlagValue)> {
    let places = matches.indices_of(flag).into_iter().flatten();
    let values = matches.get_many::<T>(flag).into_iter().flatten().cloned();
    places.zip(values.map(flag_value)).collect()
}

/// Adds a flag's value as a new step, or to the preceding `--add-link`.
fn take(steps: &mut Vec<Step>, flag_value: FlagValue) -> Result<(), Error> {
    let link = steps.iter_mut().rev().find_map(|step| match step {
        Step::AddLink(link) | Step::MoveLink(link) => Some(link),
        Step::Set(_)
        | Step::Unset(_)
        | Step::RemoveLink(_)
        | Step::Priority(_)
        | Step::AddNode(_)
        | Step::RemoveNode(_) => None,
    });
    match (flag_value, link) {
        (FlagValue::Step(step), _) => steps.push(step),
        (FlagValue::Network(network), Some(link)) if link.network.is_none() => {
            link.network = Some(network);
        }
        (FlagValue::Address(address), Some(link)) => link.addresses.push(address),
        (FlagValue::Network(_), Some(link)) => {
            return Err(misplaced(&format!("link {} is given two networks", link.number)));
        }
        (FlagValue::Network(_) | FlagValue::Address(_), None) => {
            return Err(misplaced(
                "`--network` and `--address` must follow an `--add-link` or a `--move-link`",
            ));
        }
    }
    Ok(())
}

fn misplaced(why: &str) -> Error {
    Error::raw(ErrorKind::ArgumentConflict, why)
}

/// A flag's value is malformed.
#[derive(Debug, thiserror::Error)]
enum InvalidValue {
    #[error(transparent)]
    Id(#[from] IdError),
    #[error("`{0}` is not a link number; use 0 to 7")]
    Link(String),
    #[error("`{0}` needs a section and a key, such as `totem.token`")]
    Key(String),
    #[error("`[{0}]` is not an index; the first is 0")]
    Index(String),
    #[error("`{0}` is not a priority; use 0 to 255 or `default`")]
    Priority(String),
    #[error("{key} must be a number, not `{value}`")]
    Number { key: String, value: String },
    #[error("a node has name, nodeid, votes and linkN, not `{0}`")]
    NodeKey(String),
    #[error("a new node needs `name=...`")]
    NoName,
    #[error("`{text}` has no `=`; write it like {example}")]
    Pair { text: String, example: &'static str },
}

fn link(text: &str) -> Result<LinkNumber, InvalidValue> {
    let number: u32 = text.parse().map_err(|_| InvalidValue::Link(text.to_owned()))?;
    Ok(LinkNumber::try_from(number)?)
}

/// Parses a path such as `totem.interface[1].mcastport` into indexed sections and a key.
fn key(text: &str) -> Result<Key, InvalidValue> {
    let missing = || InvalidValue::Key(text.to_owned());
    let (sections, name) = text.rsplit_once('.').ok_or_else(missing)?;
    let mut path = SectionPath::root();
    for section in sections.split('.') {
        let (section, nth) = match section.strip_suffix(']').and_then(|it| it.split_once('[')) {
            Some((section, nth)) => {
                (section, nth.parse().map_err(|_| InvalidValue::Index(nth.to_owned()))?)
            }
            None => (section, 0),
        };
        if section.is_empty() {
            return Err(missing());
        }
        path = path.child(section, nth);
    }
    if name.is_empty() {
        return Err(missing());
    }
    Ok(Key { path, name: name.to_owned() })
}

fn setting(text: &str) -> Result<Setting, InvalidValue> {
    let (name, value) = pair(text, "`totem.token=5000`")?;
    Ok(Setting { key: key(name)?, value: value.to_owned() })
}

fn address(text: &str) -> Result<Address, InvalidValue> {
    let (node, address) = pair(text, "`n1=10.0.0.1`")?;
    Ok(Address { node: node.parse()?, address: address.to_owned() })
}

fn priority(text: &str) -> Result<Priority, InvalidValue> {
    let (number, value) = pair(text, "`1=20`")?;
    let value = match value {
        "default" => None,
        number => Some(number.parse().map_err(|_| InvalidValue::Priority(number.to_owned()))?),
    };
    Ok(Priority { link: link(number)?, value })
}

fn new_node(text: &str) -> Result<NewNode, InvalidValue> {
    let number = |key: &str, value: &str| {
        let wrong = || InvalidValue::Number { key: key.to_owned(), value: value.to_owned() };
        value.parse::<u32>().map_err(|_| wrong())
    };
    let mut name = None;
    let mut id = None;
    let mut votes = 1;
    let mut addresses = Vec::new();
    for part in text.split(',') {
        let (key, value) = pair(part, "`name=n4,nodeid=4,votes=1,link0=10.0.0.4`")?;
        match key {
            "name" => name = Some(value.parse()?),
            "nodeid" => id = Some(NodeId::try_from(number(key, value)?)?),
            "votes" => votes = number(key, value)?,
            other => {
                let unknown = || InvalidValue::NodeKey(other.to_owned());
                let number = other.strip_prefix("link").ok_or_else(unknown)?;
                addresses.push((link(number)?, value.to_owned()));
            }
        }
    }
    let name = name.ok_or(InvalidValue::NoName)?;
    Ok(NewNode { name, id, votes, addresses })
}

fn pair<'a>(text: &'a str, example: &'static str) -> Result<(&'a str, &'a str), InvalidValue> {
    text.split_once('=').ok_or_else(|| InvalidValue::Pair { text: text.to_owned(), example })
}
