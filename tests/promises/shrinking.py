"""Reduces a history to the few steps and options that a violation needs."""
from rounds import play_round, rounds_of

REQUIRED_OPTIONS = {"queue", "outcome", "state", "original", "scope"}


def shrink(steps, kind, outcome):
    """Returns the outcome of the smallest history found that has a violation of this kind."""
    def failing(plans):
        """Returns the plans whose histories fail, with their outcomes. A plan is a tuple of cuts."""
        outcomes = {}
        for histories in rounds_of({plan: without(steps, plan) for plan in plans}):
            outcomes |= play_round(histories)
        return {plan: outcomes[plan] for plan in plans if kind in outcomes[plan].violations}

    for cuts_of in step_cuts, option_cuts, step_cuts:
        # A round is slow to start, so each tries many candidates: first every cut alone, and then more and more of the harmless ones.
        while found := failing([(cut,) for cut in cuts_of(steps)]):
            harmless = tuple(cut for cut, in reversed(found))
            found |= failing([harmless[:count] for count in range(2, len(harmless) + 1)])
            plan = max(reversed(found), key=len)
            steps, outcome = without(steps, plan), found[plan]
    return outcome


def step_cuts(steps):
    return [(at, None) for at in range(len(steps) - 1)]  # The last step is the repair.


def option_cuts(steps):
    return [(at, option) for at, step in enumerate(steps) for option in step.options
            if option not in REQUIRED_OPTIONS and not (option == "key" and "replace" in step.options)]


def without(steps, cuts):
    """Returns the history without the steps (position, None) and the options (position, name)."""
    return [step._replace(options={name: value for name, value in step.options.items() if (at, name) not in cuts})
            for at, step in enumerate(steps) if (at, None) not in cuts]
