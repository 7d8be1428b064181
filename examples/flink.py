"""Flink adds up each airport's delays per day of event time, and writes the sums exactly once."""

import json
from collections import Counter

import nycflights
from harness import java, start_example

DAY_MS = 24 * 3_600_000

flights = nycflights.flights()
delays: Counter[str] = Counter()
for row in flights:
    delays[f"{row['origin']}@{row['time'] // DAY_MS * DAY_MS}"] += row["delay"] or 0

with start_example() as example:
    example.create_topics("flights", "delays")
    example.produce("flights", ((row["dest"], json.dumps(row)) for row in flights))
    example.finish("flink", java("flink", "DailyDelays", example.broker))
    example.check(
        "the minutes of delay of each airport and day",
        lambda: [(key, int(minutes)) for key, minutes in example.consume("delays")],
        delays.items(),
    )
