//! The lint codes for Proxmox VE, with their help texts.

use crate::conf::lint::Code;

/// The evidence cited in help texts about Proxmox VE's parser.
const PARSER: &str = "src/PVE/Corosync.pm (parse_conf) of pve-cluster 9.1.6, run on the same files";
/// The evidence cited in help texts about Proxmox VE's validation.
const VERIFY: &str = "src/PVE/Corosync.pm (verify_conf) of pve-cluster 9.1.6";
/// The evidence cited in help texts about how Proxmox VE rewrites the file.
const WRITER: &str = "src/PVE/Corosync.pm (write_conf) of pve-cluster 9.1.6";

macro_rules! codes {
    ($($(#[$doc:meta])* $name:ident = $code:literal, $title:literal,
        $source:expr, $explanation:literal;)+) => {
        $($(#[$doc])* pub(super) static $name: Code =
            Code { name: $code, title: $title, explanation: $explanation, source: $source };)+
        /// All codes of this reader.
        pub(in crate::conf::lint) static CODES: &[&Code] = &[$(&$name),+];
    };
}

codes! {
    /// `missing ':' after key 'key:value'`.
    NO_SPACE = "pve-no-space", "no space after the colon", PARSER,
        "Proxmox VE splits the file into words at white space. A key is a word that ends in a \
         colon, and the next word is its value. `key:value` is one word, so every pvecm command \
         and cluster page fails with `missing ':' after key`. corosync does not need the space. \
         Write `key: value`.";
    /// `missing ':' after key 'key'`.
    SPACE_BEFORE_COLON = "pve-space-before-colon", "a space before the colon", PARSER,
        "Proxmox VE needs the colon directly after the key. `key : value` fails with `missing ':' \
         after key 'key'`, although corosync accepts it. Write `key: value`.";
    /// `missing ':' after key 'totem{'`.
    BRACE_AT_NAME = "pve-brace-at-name", "no space before the opening brace", PARSER,
        "Proxmox VE needs white space between a section's name and `{`. `totem{` fails with \
         `missing ':' after key 'totem{'`, although corosync accepts it. Write `totem {`.";
    /// `missing ':' after key 'two'`.
    VALUE_WITH_SPACES = "pve-value-with-spaces", "a value of more than one word", PARSER,
        "Proxmox VE reads one word as the value. It treats the second word as a key and fails with \
         `missing ':' after key`. corosync reads the rest of the line, and some of its keys need \
         several words, such as a heuristics command with arguments or a list in \
         auto_tie_breaker_node. A Proxmox VE cluster cannot use these. Wrap a command in a script \
         without arguments.";
    /// The next key or closing brace is read as the value.
    EMPTY_VALUE = "pve-empty-value", "a key without a value consumes the next word", PARSER,
        "Proxmox VE ignores line ends and strips comments before it parses values. A key without a \
         value therefore consumes the next word: either the next key, or the closing brace, which \
         leaves the section open. Give the key a value, or remove it.";
    /// `missing ':' after key 'word'`.
    NO_COLON = "pve-no-colon", "a word that is not a key or section", PARSER,
        "Proxmox VE expects a section name followed by `{`, a closing `}`, or a key that ends in a \
         colon. Any other word fails with `missing ':' after key`.";
    /// `parse error - no value for 'key'`.
    NO_VALUE = "pve-no-value", "the file ends after a key", PARSER,
        "Proxmox VE fails with `parse error - no value for` if the last word of the file is a key. \
         The file was probably truncated, for example on a full disk.";
    /// `section 'totem' already exists and not marked as array!`.
    REPEATED_SECTION = "pve-repeated-section", "a section that must be unique is repeated", PARSER,
        "Proxmox VE allows only `node` and `interface` to repeat. For any other section it fails \
         with `section already exists and not marked as array!`. An earlier key of the same name \
         also counts. corosync merges repeated sections and documents this for logger_subsys and \
         uidgid, but a Proxmox VE cluster can have only one of each.";
    /// `parse error - uncexpected '}'`.
    UNEXPECTED_CLOSING = "pve-unexpected-closing", "a closing brace has no opening brace", PARSER,
        "Proxmox VE fails with a parse error at an unmatched closing brace. Look for an extra `}`, \
         or for an opening brace that is commented out.";
    /// Perl's `Can't use string ("x") as a HASH ref`.
    NOT_A_SECTION = "pve-not-a-section", "a key has the name of a required section", PARSER,
        "Proxmox VE assumes that totem and nodelist are sections, and so are interface and node \
         inside them. A key with such a name fails with the Perl error `Can't use string as a HASH \
         ref`. Remove the key.";
    /// `secauth: on # x`.
    COMMENT_CUT = "pve-comment-cut", "only Proxmox VE strips a trailing comment", PARSER,
        "Proxmox VE strips everything after a `#`. corosync treats only lines that begin with `#` \
         as comments, so a trailing comment is part of the value. With `secauth: on # x` the \
         cluster runs unencrypted, while Proxmox VE shows and checks `on`. When Proxmox VE next \
         writes the file, it drops the comment and so changes corosync's settings. Put comments on \
         their own lines.";
    /// Any other difference.
    OTHER_VALUE = "pve-other-value", "Proxmox VE reads a different key or value", PARSER,
        "corosync splits a line at its first colon, while Proxmox VE splits the file at white \
         space. They can therefore disagree about a line that contains more than `key: value`. \
         Write one `key: value` per line, with a single word as the value.";
    /// Proxmox VE silently nests the rest of the file inside an unclosed section.
    UNCLOSED = "pve-unclosed-section", "a section is never closed", PARSER,
        "Proxmox VE does not check that all sections are closed. Later sections become subsections \
         of the open one, so the nodelist is not found, and the next write makes the nesting \
         permanent. corosync rejects such a file (`Missing closing brace`).";
    /// `totem: {`.
    NAME_WITH_COLON = "pve-name-with-colon", "a section's name with a colon", PARSER,
        "corosync drops colons after a section's name, but Proxmox VE does not. It reads `totem: \
         {` as a section named `totem:` and finds no totem. Write `totem {`.";
    /// A key replaces an earlier section of the same name, as in `foo { .. } foo: x`.
    SECTION_REPLACED = "pve-section-replaced", "a key replaces a section", PARSER,
        "In Proxmox VE, keys and sections share one namespace. A key replaces an earlier section \
         of the same name, and the next write drops the section. corosync keeps both.";
    /// `no nodes found`.
    NO_NODELIST = "pve-no-nodelist", "Proxmox VE finds no nodelist", VERIFY,
        "Without a top-level nodelist section, Proxmox VE knows no members. It cannot add a node \
         (`no nodes found`), and the firewall and HA lose the members' addresses. A missing brace \
         above, or `nodelist: {`, has the same effect.";
    /// `no totem found`.
    NO_TOTEM = "pve-no-totem", "Proxmox VE finds no totem", VERIFY,
        "Without a top-level totem section, Proxmox VE cannot add a node (`no totem found`) or \
         increment the version, so it cannot change the file at all.";
    /// `invalid corosync config: unable to read config version`.
    NO_VERSION = "pve-no-version", "Proxmox VE finds no config_version in totem",
        "src/PVE/Corosync.pm (atomic_write_conf) of pve-cluster 9.1.6",
        "Proxmox VE increments totem.config_version with every change and refuses to write without \
         it (`invalid corosync config: unable to read config version`). No node can be added or \
         removed.";
    /// The later one wins silently.
    SAME_NODE = "pve-same-node", "two nodes have the same name", PARSER,
        "Proxmox VE identifies nodes by name, or by ring0_addr if they have no name. It silently \
         keeps only the later of two duplicates, and its next write removes the other from the \
         file and so from the cluster. corosync accepts both. Give every node a unique name.";
    /// Keyed by `ring0_addr`.
    NODE_WITHOUT_NAME = "pve-node-without-name", "a node without a name", PARSER,
        "Proxmox VE identifies a node without a name by its ring0_addr. `pvecm delnode` cannot \
         find it by host name, and adding it again creates a second entry. Set `name:` to the host \
         name up to the first dot.";
    /// `value does not look like a valid node name`.
    NODE_NAME = "pve-node-name", "a node name that Proxmox VE does not accept",
        "src/PVE/JSONSchema.pm (format pve-node) of pve-common 9.2.1",
        "Commands accept only letters, digits and inner dashes in a node name (`value does not \
         look like a valid node name`). A name with a dot or an underscore appears in lists, but \
         cannot be passed to `pvecm delnode` or the API. It also never matches the host name that \
         Proxmox VE uses, which ends at the first dot.";
    /// Format and length of `clustername`.
    CLUSTER_NAME = "pve-cluster-name", "a cluster name that `pvecm create` does not accept",
        "src/PVE/API2/ClusterConfig.pm of pve-cluster 9.1.6",
        "`pvecm create` accepts 1 to 15 letters, digits and inner dashes. Proxmox VE reads longer \
         names without an error, but other tools may rely on the rule. Changing the name needs a \
         restart of corosync on every node.";
    /// `node 'N' has 'ringX_addr', but there is no interface number X configured`.
    LINK_WITHOUT_INTERFACE = "pve-link-without-interface",
        "a link has addresses but no interface section", VERIFY,
        "If totem has any interface section, Proxmox VE needs one for every link before it adds a \
         node (`there is no interface number configured`). corosync does not need them. Add \
         `interface { linknumber: N }` for the link, or remove all interface sections.";
    /// `node 'N' is missing address forinterface number X`.
    INTERFACE_WITHOUT_ADDRESS = "pve-interface-without-address",
        "an interface section's link has no address", VERIFY,
        "Proxmox VE cannot add a node while an interface section names a link on which a node has \
         no address (`missing address for interface number`). Add `ringN_addr` to that node, or \
         remove the section.";
    /// `node 'N' is missing link X, which is configured on other nodes`.
    UNEVEN_LINKS = "pve-uneven-links", "a node lacks a link that others have", VERIFY,
        "Proxmox VE cannot add a node while the nodes have different links (`is missing link, \
         which is configured on other nodes`). corosync does not start with such a file.";
    /// The later section silently wins.
    SAME_INTERFACE = "pve-same-interface", "two interface sections have the same number", PARSER,
        "Proxmox VE identifies interface sections by linknumber, or else by ringnumber, so \
         `linknumber: 1` and `ringnumber: 1` collide. It keeps only the later of two duplicates, \
         and its next write drops the other, including its priority.";
    /// `ringnumber: 1`.
    RINGNUMBER = "pve-ringnumber", "only Proxmox VE reads ringnumber", PARSER,
        "Proxmox VE reads ringnumber as the link number. corosync 3 ignores the key and applies \
         every such section to link 0, where the last one wins. Priorities and ports then apply to \
         the wrong link, while Proxmox VE shows them on the right one. Use linknumber.";
    /// Neither `linknumber` nor `ringnumber`.
    INTERFACE_WITHOUT_NUMBER = "pve-interface-without-number",
        "an interface section without a number", PARSER,
        "corosync applies a section without linknumber to link 0. Proxmox VE applies it to no \
         link, and cannot add a node because link 0 then has no interface section. Add \
         `linknumber: 0`.";
    /// `link1_addr`.
    LINK_ADDR = "pve-link-addr", "only Proxmox VE reads linkN_addr", VERIFY,
        "Proxmox VE treats `linkN_addr` like `ringN_addr`, but corosync never uses the key. \
         Proxmox VE shows and checks a link that does not exist. Use `ringN_addr`.";
    /// `unable to resolve ringX_addr` or `resolves to`.
    HOST_NAME_ADDRESS = "pve-host-name-address", "an address that is a host name", VERIFY,
        "corosync resolves host names at start and on reload, and does not start if that fails. \
         When Proxmox VE adds a node, it warns `unable to resolve` or `consider replacing it with \
         the currently resolved IP address`. Use the IP address.";
    /// `authentication/encryption is not explicitly enabled`.
    NOT_ENCRYPTED = "pve-not-encrypted", "Proxmox VE sees no encryption", VERIFY,
        "The file has neither `secauth: on` nor a crypto_cipher other than none. corosync 3 then \
         sends unencrypted traffic and accepts packets from any host. Proxmox VE warns when it \
         adds a node (`authentication/encryption is not explicitly enabled`).";
    /// `secauth: on` with `crypto_cipher: none`.
    CRYPTO_OVERRIDDEN = "pve-crypto-overridden", "secauth is on, but crypto_cipher is none", VERIFY,
        "In corosync, crypto_cipher and crypto_hash override secauth. Proxmox VE sees `secauth: \
         on` and does not warn, although nothing is encrypted. Remove crypto_cipher and \
         crypto_hash.";
    /// `quorum_votes: 0`.
    NO_VOTES = "pve-no-votes", "a node without a vote", VERIFY,
        "Proxmox VE accepts 0 votes when a node joins, and never checks the remaining votes. A \
         node without a vote does not count towards quorum. If that is not intended, set \
         `quorum_votes: 1`.";
    /// Comments are lost when the file is rewritten.
    REWRITE = "pve-rewrite", "Proxmox VE's next write drops comments", WRITER,
        "pvecm addnode, delnode and qdevice rewrite the whole file. They drop comments, sort keys, \
         sections and nodes by name, and normalise line ends and spacing. Unknown keys are kept. \
         Keep your notes in another file.";
    /// A repeated key.
    REPEATED_KEY = "pve-repeated-key", "a key appears twice", WRITER,
        "corosync and Proxmox VE both use the last value of a key that is repeated in a section. \
         The next write by Proxmox VE drops the earlier values. Keep only the intended one.";
}
