//! The findings of `tidemark doctor`, and its bundle for a bug report.

use crate::partial;
use crate::prelude::*;
use crate::records::attachment;
use axum::http::header::CONTENT_TYPE;
use client::admin::{Finding, Severity, passed_checks};

const BUNDLE: &str = "/console/doctor/bundle";

pub(crate) fn routes() -> Router {
    Router::new().route("/console/doctor", get(show)).route(BUNDLE, get(bundle))
}

#[derive(Template)]
#[template(path = "doctor.html")]
struct Doctor {
    findings: Vec<Finding>,
    passed: Vec<&'static str>,
}

async fn show(cx: Context) -> Result<Page> {
    let findings = partial::admin(&cx).await?.examine().await?.findings();
    Ok(Page::new("Doctor", &Doctor { passed: passed_checks(&findings), findings })
        .subtitle(format!(
            "The production checklist, checked at {}",
            format::time(cx.session.node().wall_ms())
        ))
        .secondary("Download a bundle for a bug report", BUNDLE))
}

async fn bundle(cx: Context) -> Result<Response> {
    let mut admin = partial::admin(&cx).await?;
    let seen = admin.examine().await?;
    let json = format!("{:#}\n", admin.bundle(&seen).await);
    Ok(attachment(([(CONTENT_TYPE, "application/json")], json).into_response(), "tidemark-bundle.json"))
}

fn badge(severity: &Severity) -> (&'static str, &'static str) {
    match severity {
        Severity::Problem => ("Problem", "bad"),
        Severity::Unknown => ("Unknown", "warn"),
        Severity::Advice => ("Advice", "info"),
    }
}
