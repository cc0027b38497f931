//! The request headers by which a client can claim an address, a host, a scheme or a path.

/// An edge sets these itself.
pub(crate) const REPLACED_HEADERS: [&str; 4] = [
    "X-Forwarded-For",
    "X-Forwarded-Host",
    "X-Forwarded-Proto",
    "X-Real-IP",
];

/// CDNs and load balancers set these, so an edge passes them on from its trusted proxies.
pub(crate) const PROXY_HEADERS: [&str; 13] = [
    "CF-Connecting-IP",
    "CF-Connecting-IPv6",
    "CF-Pseudo-IPv4",
    "CF-Visitor",
    "CloudFront-Forwarded-Proto",
    "CloudFront-Viewer-Address",
    "DO-Connecting-IP",
    "Fastly-Client-IP",
    "Fly-Client-IP",
    "True-Client-IP",
    "X-Azure-ClientIP",
    "X-Forwarded-Port",
    "X-Forwarded-Prefix",
];

/// Frameworks believe these, and common CDNs pass on what their visitors wrote. So an edge takes them from nobody.
pub(crate) const DROPPED_HEADERS: [&str; 28] = [
    "Client-IP",
    "Forwarded",
    "Forwarded-For",
    "Front-End-Https",
    // A CGI program reads it as the variable HTTP_PROXY.
    "Proxy",
    "Script-Name",
    "X-Appengine-User-IP",
    "X-Client-IP",
    "X-Cluster-Client-IP",
    "X-Envoy-External-Address",
    "X-Forwarded",
    "X-Forwarded-Path",
    "X-Forwarded-Protocol",
    "X-Forwarded-Scheme",
    "X-Forwarded-Server",
    "X-Forwarded-Ssl",
    "X-Forwarded-Uri",
    "X-Host",
    "X-Original-Forwarded-For",
    "X-Original-Host",
    "X-Original-URI",
    "X-Original-URL",
    "X-Originating-IP",
    "X-Remote-Addr",
    "X-Rewrite-URL",
    "X-Scheme",
    "X-Script-Name",
    "X-Url-Scheme",
];

/// All of them with `_` for one or more `-`, which CGI, WSGI and Rack may read as the same header.
pub(crate) fn underscore_variants() -> Vec<String> {
    let all = REPLACED_HEADERS
        .into_iter()
        .chain(PROXY_HEADERS)
        .chain(DROPPED_HEADERS);
    let each = all.flat_map(|name| {
        let mut words = name.split('-');
        let first = Vec::from_iter(words.next().map(str::to_owned));
        let spellings = words.fold(first, |prefixes, word| {
            let both = |start: &String| [format!("{start}-{word}"), format!("{start}_{word}")];
            prefixes.iter().flat_map(both).collect()
        });
        spellings.into_iter().skip(1)
    });
    each.collect()
}
