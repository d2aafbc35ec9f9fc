"""Estimate what faults do to a cluster in a year: `leadersim year`.

Simulating a whole year would take hours, so only the incidents are simulated, each as a separate run.
`arrivals` computes how many incidents of each kind a year has, `strata` turns an incident into a scenario,
and `estimator` combines the results by stratified sampling. `results` decides how many incidents to simulate
and holds the estimates, from which `findings` and `table` make the answer.
"""

from __future__ import annotations

from leadersim._year.results import Year, year

__all__ = ["Year", "year"]
