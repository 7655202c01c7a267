//! Chooses the CA certificates that an enrolled host trusts.
//!
//! Kubernetes publishes its own CA in every namespace. A load balancer or proxy in front of the API
//! server may have a certificate from another CA, which only the kubeconfig or the user knows.

use anyhow::{Context as _, ensure};
use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use k8s_openapi::api::core::v1::ConfigMap;
use kube::{Api, Client};
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject as _;

/// The source of the CA certificates, each in DER.
#[derive(Debug, Clone)]
pub enum Authority {
    /// Only these, from `--certificate-authority`.
    Given(Vec<Vec<u8>>),
    /// These from the kubeconfig, plus those that Kubernetes publishes in the namespace, which
    /// `--server` may need.
    Kubeconfig(Vec<Vec<u8>>),
}

impl Authority {
    /// Takes the certificates of a PEM file. A private key in it is left out.
    pub fn from_pem(pem: &[u8]) -> anyhow::Result<Self> {
        let certificates = decode(pem)?;
        ensure!(!certificates.is_empty(), "it has no line `-----BEGIN CERTIFICATE-----`");
        Ok(Self::Given(certificates))
    }

    /// The certificates for the bootstrap file, in PEM.
    pub async fn bundle(&self, client: &Client, namespace: &str) -> anyhow::Result<String> {
        match self {
            Self::Given(certificates) => Ok(encode(certificates)),
            Self::Kubeconfig(certificates) => {
                combine(certificates, &published(client, namespace).await?)
            }
        }
    }
}

async fn published(client: &Client, namespace: &str) -> anyhow::Result<String> {
    let api: Api<ConfigMap> = Api::namespaced(client.clone(), namespace);
    let map = api.get("kube-root-ca.crt").await.context("cannot read the cluster's CA")?;
    let certificates = map.data.and_then(|mut data| data.remove("ca.crt"));
    certificates.context("the ConfigMap kube-root-ca.crt has no ca.crt")
}

fn combine(kubeconfig: &[Vec<u8>], published: &str) -> anyhow::Result<String> {
    let mut all = decode(published.as_bytes()).context("cannot read kube-root-ca.crt")?;
    all.retain(|certificate| !kubeconfig.contains(certificate));
    all.extend_from_slice(kubeconfig);
    Ok(encode(&all))
}

fn decode(pem: &[u8]) -> anyhow::Result<Vec<Vec<u8>>> {
    let certificates = CertificateDer::pem_slice_iter(pem).map(|read| read.map(|der| der.to_vec()));
    certificates.collect::<Result<_, _>>().ok().context("a certificate is not valid PEM")
}

fn encode(certificates: &[Vec<u8>]) -> String {
    let mut pem = String::new();
    for certificate in certificates {
        pem.push_str("-----BEGIN CERTIFICATE-----\n");
        // 48 bytes make one line of 64 characters.
        for line in certificate.chunks(48) {
            BASE64_STANDARD.encode_string(line, &mut pem);
            pem.push('\n');
        }
        pem.push_str("-----END CERTIFICATE-----\n");
    }
    pem
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_ca_of_the_kubeconfig_is_added_to_the_published_one_once() {
        let cluster = vec![1; 100];
        let proxy = vec![2; 100];
        let published = encode(std::slice::from_ref(&cluster));
        assert_eq!(combine(std::slice::from_ref(&cluster), &published).unwrap(), published);
        let both = combine(std::slice::from_ref(&proxy), &published).unwrap();
        assert_eq!(decode(both.as_bytes()).unwrap(), [cluster, proxy]);
    }

    #[test]
    fn a_file_needs_a_certificate_and_its_private_key_is_left_out() {
        let key = "-----BEGIN PRIVATE KEY-----\nAAAA\n-----END PRIVATE KEY-----\n";
        let refused = Authority::from_pem(key.as_bytes()).unwrap_err().to_string();
        assert!(refused.contains("BEGIN CERTIFICATE"), "{refused}");
        let file = format!("{key}{}", encode(&[vec![1, 2, 3]]));
        let read = Authority::from_pem(file.as_bytes()).unwrap();
        assert!(matches!(&read, Authority::Given(all) if *all == [vec![1, 2, 3]]), "{read:?}");
    }
}
