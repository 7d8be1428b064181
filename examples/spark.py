"""Spark Structured Streaming adds up each carrier's miles. A second run resumes from the checkpoint."""

import json
from collections import Counter

import nycflights
from harness import java, start_example

flights = nycflights.flights()
miles: Counter[str] = Counter()

with start_example() as example:
    example.create_topics("flights", "miles")
    # spark-submit would pass this option.
    opens = "--add-opens=java.base/sun.nio.ch=ALL-UNNAMED"
    for part in flights[:3000], flights[3000:]:
        example.produce("flights", ((row["dest"], json.dumps(row)) for row in part))
        example.finish("spark", java("spark", opens, "CarrierMiles", example.broker))
        for row in part:
            miles[row["carrier"]] += row["miles"]
        example.check(
            "the miles of each carrier",
            lambda: {carrier: int(total) for carrier, total in example.consume("miles")}.items(),
            miles.items(),
        )
