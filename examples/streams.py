"""Activity tracking and metrics: Kafka Streams summarizes two topics per airport in windows of six hours."""

import json
from collections import defaultdict

import nycflights
from harness import java, start_example

WINDOW_MS = 6 * 3_600_000

flights, weather = nycflights.flights(), nycflights.weather()

windows: dict[str, nycflights.Row] = defaultdict(lambda: {"departed": 0, "cancelled": 0, "coldest": None})
for row in flights + weather:
    window = windows[f"{row['origin']}@{row['time'] // WINDOW_MS * WINDOW_MS}"]
    if "temperature" not in row:
        window["cancelled" if row["delay"] is None else "departed"] += 1
    elif window["coldest"] is None or row["temperature"] < window["coldest"]:
        window["coldest"] = row["temperature"]

with start_example() as example:
    example.create_topics("activity", "metrics", "summaries")
    example.produce("activity", ((row["origin"], json.dumps(row)) for row in flights))
    example.produce("metrics", ((row["origin"], json.dumps(row)) for row in weather))
    example.start("streams", java("streams", "AirportSummary", example.broker))
    # The job updates a window several times. The last record of each key counts.
    example.check(
        "the summary of each airport and window",
        lambda: {key: json.loads(value) for key, value in example.consume("summaries")}.items(),
        windows.items(),
    )
