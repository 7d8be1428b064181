"""Starts nodes and sends requests to them."""
