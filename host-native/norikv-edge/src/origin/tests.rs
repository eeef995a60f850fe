use super::*;

fn allows(origin: &str, uri: &str) -> bool {
    origin
        .parse::<Origin>()
        .unwrap()
        .allows(&uri.parse().unwrap())
}

#[test]
fn scheme_host_and_port_must_all_match() {
    assert!(allows("https://api.test", "https://API.test:443/a?b"));
    assert!(allows("http://[::1]:81/", "http://[::1]:81"));
    for other in [
        "http://api.test:443",
        "https://api.test:444",
        "https://api.test:99999",
        "https://api.test.other.test",
        "https://api.test@other.test",
        "https://user@api.test",
    ] {
        assert!(!allows("https://api.test", other), "{other}");
    }
}

#[test]
fn wildcard_covers_only_subdomains() {
    assert!(allows("https://*.shop.test", "https://a.b.shop.test"));
    assert!(!allows("https://*.shop.test", "https://shop.test"));
    assert!(!allows("https://*.shop.test", "https://myshop.test"));
}

#[test]
fn anything_but_an_origin_is_refused() {
    for text in [
        "api.test",
        "ftp://a",
        "https://a/v1",
        "https://*",
        "https://*a.test",
        "https://a:*",
    ] {
        assert!(text.parse::<Origin>().is_err(), "{text}");
    }
}
