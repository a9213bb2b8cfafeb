//! The dashboard is served by the daemon itself.

use super::client::{Response, Served};

#[test]
fn the_page_and_its_assets_are_served() {
    let served = Served::with("", &[]);
    let page = served.send("GET", "/", &[], "");
    assert_eq!((page.status, page.header("content-type")), (200, Some("text/html; charset=utf-8")));
    served.send("GET", "/assets/missing.js", &[], "").problem(404, "not_found");
    let assets: Vec<_> =
        page.body.split('"').filter(|text| text.starts_with("./assets/")).map(|path| &path[1..]).collect();
    assert!(!assets.is_empty(), "{}", page.body);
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

#[test]
fn only_a_browser_is_redirected_to_a_route_of_the_page() {
    let served = Served::with("", &[]);
    for (path, location) in [("/jobs?status=dead", "./#/jobs?status=dead"), ("/jobs/a.b", "./../#/jobs/a.b")] {
        let response = served.send("GET", path, &[("Accept", "text/html,*/*")], "");
        assert_eq!((response.status, response.header("location")), (307, Some(location)));
    }
    // A client with the wrong base URL must get an error, and not the dashboard's page with status 200.
    served.send("GET", "/jobq/v1/status", &[], "").problem(404, "not_found");
    served.post("/jobq/v1/jobs", "{}").problem(404, "not_found");
}
