//! The private key of the outside copy is printed only on request.

use age::secrecy::ExposeSecret as _;
use age::x25519::Identity;
use pvecm_core::pve::outside_copy::sheet::file_name;
use serde_json::json;

use crate::plugin::{Output, Plugin};
use crate::server::Server;
use crate::ui::fixture;

const PRIVATE_KEY: &str = "AGE-SECRET-KEY-1";

/// Runs `copy sheet` without a terminal. Also returns the name of the sheet in the home directory.
fn write_sheet(flags: &str) -> (Plugin, Output, String) {
    let key = Identity::generate();
    let recipient = key.to_public().to_string();
    let mut objects = fixture::objects(3, 1);
    objects.remove(1);
    objects[0]["spec"]["outsideCopy"] = json!({"storage": "nas", "recipient": recipient});
    let attempt = json!({"storage": "nas", "recipient": recipient, "signer": "c2lnbmVy"});
    objects[1]["status"]["health"] = json!({"outsideCopy": attempt});
    let plugin = Plugin::new(&Server::with(objects).url());
    plugin.write("key.txt", key.to_string().expose_secret());
    let output = plugin.run_with(&format!("copy sheet --key key.txt {flags}"), &[("HOME", ".")]);
    assert_eq!(output.code, Some(0), "{output:?}");
    (plugin, output, file_name(&recipient))
}

#[test]
fn the_log_of_a_script_gets_no_private_key() {
    let (plugin, output, file) = write_sheet("");
    assert!(!format!("{output:?}").contains(PRIVATE_KEY), "{output:?}");
    assert!(plugin.read(&file).contains(PRIVATE_KEY));
}

#[test]
fn the_sheet_is_printed_on_request() {
    let (_, output, file) = write_sheet("--sheet -");
    assert!(output.stdout.contains(PRIVATE_KEY) && !output.stderr.contains(&file), "{output:?}");
}
