"""Plays many histories in lockstep, so that one cluster, one restart or one wait serves them all."""
from collections import defaultdict
from typing import NamedTuple

from harness import Failure
from histories import plot_of
from player import Player
from stage import staged

ROUND_MAX = 200


class Outcome(NamedTuple):
    violations: dict
    log: list
    was_too_slow: bool


def rounds_of(histories):
    """Splits a dictionary of histories into smaller ones, whose histories have the same plot."""
    by_plot = defaultdict(list)
    for name, steps in histories.items():
        by_plot[plot_of(steps)].append((name, steps))
    return [dict(same[at:at + ROUND_MAX]) for same in by_plot.values() for at in range(0, len(same), ROUND_MAX)]


def play_round(histories):
    """Returns the outcome of each history, under the same name."""
    with staged(plot_of(next(iter(histories.values())))) as stage:
        players = {name: Player(stage, number) for number, name in enumerate(histories)}
        plays = {name: player.play(histories[name]) for name, player in players.items()}
        while True:
            for name, play in plays.items():
                try:
                    request = next(play, None)
                except (Failure, OSError) as error:
                    raise Failure(f"history {name}, step `{players[name].log[-1][0]}`: {error}") from error
            if not request:
                return {name: Outcome(player.violations, player.log, player.was_too_slow) for name, player in players.items()}
            getattr(stage, request)()
            stage.deliver_events()
