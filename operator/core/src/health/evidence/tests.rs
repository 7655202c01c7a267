use proptest::prelude::*;

use super::*;

fn line(process: u32, secs: u64, text: &str) -> LogLine {
    LogLine { process, secs, text: text.to_owned() }
}

#[test]
fn no_secret_is_quoted() {
    for (output, secret) in [
        ("-----BEGIN OPENSSH PRIVATE KEY-----\nshort\n-----END OPENSSH PRIVATE KEY-----", "short"),
        ("-----BEGIN PRIVATE KEY-----\nunfinished", "unfinished"),
        ("bad line: b3BlbnNzaC1rZXktdjEAAAAABG5vbmU/AAAEbm9u+ZQ==", "AAAE"),
        ("export PBS_PASSWORD='two words'", "words"),
        ("Authorization: Bearer abc", "abc"),
        (r#"{"secret":"abc"}"#, "abc"),
        ("mount --password abc failed", "abc"),
        ("cannot reach https://root:abc@backup/", "abc"),
        ("root@pam!ci=12345678-90ab-cdef-1234-567890abcdef", "90ab"),
        ("joins with abcdef.0123456789abcdef", "0123"),
        ("AGE-SECRET-KEY-1QQPZRFR7ZZ2WCV5KXJ0E4M8TD3Q", "QQPZ"),
    ] {
        let quoted = quote(&format!("first\n{output}"));
        assert!(quoted.starts_with("first") && !quoted.contains(secret), "{quoted}");
    }
}

#[test]
fn the_words_that_name_a_cause_stay() {
    for error in [
        "root@10.0.0.2: Permission denied (publickey,password)",
        "/usr/lib/x86_64-linux-gnu/libknet.so.1: cannot open shared object file",
        "Their offer: diffie-hellman-group14-sha256,sntrup761x25519-sha512@openssh.com",
        "/etc/passwd: No such file or directory",
        "Bad configuration option: AuthorizedKeysCommandUsr",
    ] {
        assert_eq!(quote(error), error);
    }
}

#[test]
fn a_long_output_keeps_its_first_and_its_last_lines() {
    let banner: Vec<_> = (0..90).map(|number| format!("line {number} of a banner")).collect();
    let quoted =
        quote(&format!("@@@@\n@ WARNING @\n{}\r\nthe cause.\r\ndenied", banner.join("\n")));
    assert!(quoted.starts_with("WARNING. ") && quoted.ends_with(". the cause. denied"), "{quoted}");
}

#[test]
fn a_daemon_is_quoted_with_its_first_errors_or_else_its_last_line() {
    let quoted = |log: &str| quote_errors(&log.lines().map(str::to_owned).collect::<Vec<_>>());
    let log = "starting\nCan't locate A.pm\n[main] Can't locate A.pm\nBEGIN failed\nexit";
    assert_eq!(quoted(log), "Can't locate A.pm. BEGIN failed");
    let too_open = "Permissions 0644 for '/etc/ssh/key' are too open";
    assert_eq!(
        quoted(&format!("{too_open}.\nIt is NOT safe")),
        format!("{too_open}. It is NOT safe")
    );
    assert_eq!(quoted("starting\nout of luck"), "out of luck");
}

#[test]
fn a_server_is_quoted_without_strangers_routine_and_earlier_failures() {
    let log = [
        line(7, 10, "an earlier failure"),
        line(8, 50, "User root from 10.0.0.1 not allowed"),
        line(8, 50, "Connection closed by invalid user root 10.0.0.1 port 4"),
        line(9, 58, "error: kex_exchange_identification"),
        line(9, 58, "Invalid user hunter2 from 192.0.2.9 port 5"),
    ];
    let cluster = ["10.0.0.1/32".parse().unwrap()];
    assert_eq!(quote_server(&log, &cluster), "User root from 10.0.0.1 not allowed");
}

proptest! {
    #[test]
    fn a_quote_is_one_short_line_of_plain_text(
        lines in prop::collection::vec("(?s)(.|[`\u{1b}\u{202e} =:-]|pass){0,400}", 0..12),
    ) {
        let quoted = quote(&lines.join("\n"));
        prop_assert!(quoted.len() <= MOST_CHARS);
        prop_assert!(quoted.chars().all(|c| c == ' ' || c.is_ascii_graphic() && c != '`'));
    }
}
