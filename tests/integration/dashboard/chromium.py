"""Starts a headless Chromium."""
import os
import shutil

from selenium import webdriver
from selenium.webdriver.chrome.service import Service


def open_browser():
    options = webdriver.ChromeOptions()
    # The headless shell has the same engine, and spends no CPU time on the browser's own interface.
    if shell := shutil.which("chromium-headless-shell"):
        options.binary_location = shell
    for argument in ("headless=new", "disable-gpu", "disable-dev-shm-usage", "hide-scrollbars", "no-first-run", "renderer-process-limit=1",
                     "disable-background-networking", "disable-component-update", "disable-extensions"):
        options.add_argument("--" + argument)
    # The driver kills only the wrapper script of the headless shell. With this option, the browser exits when the driver closes the pipe.
    options.add_argument("--remote-debugging-pipe")
    if os.geteuid() == 0:
        options.add_argument("--no-sandbox")
    options.set_capability("goog:loggingPrefs", {"browser": "ALL"})
    return webdriver.Chrome(service=Service("/usr/bin/chromedriver"), options=options)
