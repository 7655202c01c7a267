//! Tests of the pmxcfs lints.

use super::findings;
use crate::conf::Document;

fn messages(bytes: &[u8]) -> Vec<String> {
    let describe = |finding: super::Finding| {
        let line = finding.line.map_or_else(|| "-".to_owned(), |line| line.to_string());
        format!("{line} {} {}: {}", finding.effect, finding.code, finding.message)
    };
    findings(&Document::parse(bytes)).into_iter().map(describe).collect()
}

#[track_caller]
fn assert_message(text: &str, expected: &str) {
    assert_eq!(messages(text.as_bytes()), [expected], "{text}");
}

#[test]
fn a_plain_version_in_totem_has_no_findings() {
    for text in [
        "totem {\n  config_version: 4\n}\n",
        "totem {\r\n\tconfig_version:4\r\n}\r\n",
        "# Zürich\ntotem {\n  config_version: 007\n}\n",
        "# the config_version goes up\ntotem {\n  config_version: 18446744073709551615\n}\n",
    ] {
        assert_eq!(messages(text.as_bytes()), [""; 0], "{text}");
    }
}

#[test]
fn pmxcfs_reads_a_version_in_a_comment() {
    assert_message(
        "# was config_version: 9\ntotem {\n  config_version: 4\n}\n",
        "1 misreads pmxcfs-other-version: pmxcfs uses version 9, the first in the file (in a \
         comment), but corosync uses `4` from line 3",
    );
}

#[test]
fn pmxcfs_uses_the_first_version_and_corosync_the_last() {
    assert_message(
        "totem {\n  config_version: 4\n  config_version: 5\n}\n",
        "2 misreads pmxcfs-other-version: pmxcfs uses version 4, the first in the file, but \
         corosync uses `5` from line 3",
    );
}

#[test]
fn only_pmxcfs_reads_a_version_outside_totem() {
    assert_message(
        "quorum {\n  config_version: 4\n}\n",
        "2 misreads pmxcfs-other-version: pmxcfs uses version 4 from this line, but corosync \
         ignores it outside totem",
    );
}

#[test]
fn pmxcfs_distributes_a_version_that_crashes_corosync() {
    for value in ["4a", "4.5", "4 # new"] {
        assert_message(
            &format!("totem {{\n  config_version: {value}\n}}\n"),
            &format!(
                "2 breaks pmxcfs-version-prefix: pmxcfs reads config_version `{value}` as 4 and \
                 distributes the file; every corosync that reloads it aborts"
            ),
        );
    }
}

#[test]
fn an_overflowing_version_blocks_later_versions() {
    assert_message(
        "totem {\n  config_version: 18446744073709551616\n}\n",
        "2 breaks pmxcfs-version-too-large: pmxcfs reads `18446744073709551616` as \
         18446744073709551615, so no later file can have a higher version",
    );
}

#[test]
fn a_file_without_a_version_is_not_distributed() {
    for value in ["", ": -1", ": four", " 4"] {
        assert_message(
            &format!("totem {{\n  config_version{value}\n}}\n"),
            "- refuses pmxcfs-no-version: there is no `config_version: N`, so pmxcfs does not \
             distribute the file",
        );
    }
    for value in ["0", "0x5"] {
        assert_message(
            &format!("totem {{\n  config_version: {value}\n}}\n"),
            "2 refuses pmxcfs-no-version: pmxcfs treats version 0 as missing and does not \
             distribute the file",
        );
    }
}

#[test]
fn a_byte_that_is_not_utf8_hides_the_version() {
    assert_eq!(
        messages(b"totem {\n  config_version: 4\n}\n# Z\xfcrich\n"),
        ["4 refuses pmxcfs-not-utf8: the byte 0xfc is not UTF-8, so pmxcfs finds no \
          config_version and does not distribute the file"]
    );
}

#[test]
fn an_empty_file_is_not_distributed() {
    assert_message(
        "",
        "- refuses pmxcfs-empty: the file is empty, so pmxcfs does not distribute it and logs no \
         error",
    );
}

#[test]
fn reports_the_current_and_the_old_size_limit() {
    let file = |bytes: usize| {
        let text = "totem {\nconfig_version: 4\n}\n";
        messages(&(text.to_owned() + &"#\n".repeat(bytes)).as_bytes()[..bytes])
    };
    assert_eq!(file(524_288), [""; 0]);
    assert_eq!(
        file(524_289),
        ["- advice pmxcfs-too-large: the file has 524289 bytes: before Proxmox VE 7 the limit of \
          pmxcfs was 524288"]
    );
    assert!(file(1_048_576)[0].starts_with("- advice"));
    assert_eq!(
        file(1_048_577),
        ["- refuses pmxcfs-too-large: the file has 1048577 bytes: pmxcfs accepts at most 1048576 \
          and fails with `File too large`"]
    );
}
