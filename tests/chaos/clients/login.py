"""The login of librdkafka in a chaos run with --secure. tests/chaos/src/security.rs sets the variables."""

import os


def login_settings() -> dict[str, str]:
    """The settings for SASL_SSL, or none in a run without security."""
    if "CHAOS_USER" not in os.environ:
        return {}
    return {
        "security.protocol": "SASL_SSL",
        "ssl.ca.location": os.environ["CHAOS_CA_FILE"],
        "sasl.mechanism": "SCRAM-SHA-512",
        "sasl.username": os.environ["CHAOS_USER"],
        "sasl.password": os.environ["CHAOS_PASSWORD"],
    }
