//! The dashboard is served by the daemon itself.

use super::client::{Response, Served};

#[test]
fn routes_in_the_dashboard_are_the_same_page_and_missing_files_are_not() {
    let served = Served::with("", &[]);
    let page = served.send("GET", "/", &[], "");
    assert_eq!((page.status, page.header("content-type")), (200, Some("text/html; charset=utf-8")));
    assert_eq!(served.send("GET", "/jobs/0193a5c2", &[], "").body, page.body);
    served.send("GET", "/assets/missing.js", &[], "").problem(404, "not_found");
    let assets = page.body.split('"').filter(|text| text.starts_with("/assets/"));
    for path in assets {
        let asset = served.send("GET", path, &[], "");
        assert_eq!(asset.status, 200, "{path}");
        assert!(asset.header("cache-control").unwrap().contains("immutable"), "{path}");
        let compressed = served.send("HEAD", path, &[("Accept-Encoding", "gzip, br")], "");
        assert_eq!(compressed.header("content-encoding"), Some("gzip"), "{path}");
        let length = |response: &Response| response.header("content-length").unwrap().parse::<usize>().unwrap();
        assert!(length(&compressed) < length(&asset), "{path}");
    }
}
