"""Starts headless Chromium for Selenium. It resolves no name but localhost."""

import os
import shutil

from ci import skip
from selenium import webdriver
from selenium.webdriver.chrome.service import Service

FLAGS = [
    "--headless",
    "--disable-gpu",
    "--disable-quic",
    "--no-first-run",
    "--disable-background-networking",
    "--disable-component-update",
    "--disable-dev-shm-usage",
    "--disable-sync",
    "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE localhost, EXCLUDE 127.0.0.1",
    "--window-size=1200,900",
]


def program(name, package):
    if path := shutil.which(name):
        return path
    # Ubuntu has Chromium only as a snap.
    skip(f"{name} not found; install the Debian package {package}")


def start_browser(profile):
    options = webdriver.ChromeOptions()
    options.binary_location = program("chromium", "chromium")
    for flag in [*FLAGS, f"--user-data-dir={profile}"]:
        options.add_argument(flag)
    if os.geteuid() == 0:
        options.add_argument("--no-sandbox")
    # Chromium's own start page writes to the log when it loads slowly.
    options.add_experimental_option("prefs", {"session": {"restore_on_startup": 4, "startup_urls": ["about:blank"]}})
    options.set_capability("goog:loggingPrefs", {"browser": "ALL"})
    options.ignore_local_proxy_environment_variables()
    return webdriver.Chrome(service=Service(program("chromedriver", "chromium-driver")), options=options)
