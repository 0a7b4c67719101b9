"""The commands test, demo and up. run.sh starts this program."""

import argparse
import importlib
import operator
import signal
import sys

from harness import ROOT
from lab import Lab, Layout
from network import HERE, network
from suite import CASES, PROBLEMS, describe, run_cases


def parse_arguments() -> argparse.Namespace:
    usage = argparse.ArgumentParser("e2e/kubernetes/run.sh")
    usage.add_argument("--check-arguments", action="store_true", help=argparse.SUPPRESS)
    commands = usage.add_subparsers(dest="command", required=True)
    test, demo, up = (commands.add_parser(name, allow_abbrev=False) for name in ("test", "demo", "up"))
    for command in (test, demo, up):
        command.add_argument("--proxy-mode", choices=("nftables", "iptables"), default="nftables", help="the mode of kube-proxy")
    test.add_argument("names", nargs="*", metavar="NAME|NUMBER", help="only these cases, or the cases of these behaviours")
    test.add_argument("--list", action="store_true", help="only print the cases")
    demo.add_argument("--once", action="store_true", help="remove the cluster at the end, instead of waiting for Ctrl-C")
    up.add_argument("--workers", type=int, choices=range(1, 51), default=4, metavar="N", help="from 1 to 50; 4 by default")
    up.add_argument("--kubelets", action="store_true", help="with controllers, scheduler, kubelets and real pods")
    up.add_argument("--without-galelb", action="store_true", help="only write the files of gale-lb and gale-kube")
    options = usage.parse_args()
    if options.command == "test":
        for name in options.names:
            if not any(name in (case.name, str(case.number)) for case in CASES):
                test.error(f"there is no case {name}; --list shows the names and numbers")
        chosen = [case for case in CASES if not options.names or {case.name, str(case.number)} & set(options.names)]
        options.cases = sorted(chosen, key=operator.attrgetter("number"))
    return options


def up(options: argparse.Namespace) -> None:
    lab = Lab(Layout("up", options.workers, options.kubelets), options.proxy_mode)
    lab.start(with_galelb=not options.without_galelb)
    print(f"The cluster runs. Its files and logs are in {lab.files.relative_to(ROOT)}.")
    print("Use it with e2e/kubernetes/run.sh kubectl and galectl, and remove it with e2e/kubernetes/run.sh down.")


def main() -> int:
    for module in sorted((HERE / "cases").glob("*.py")):
        importlib.import_module(f"cases.{module.stem}")
    options = parse_arguments()
    if options.check_arguments:
        if options.command == "test" and options.list:
            print("\n".join(map(str, options.cases)))
        return 0
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    stays = False
    try:
        if options.command == "test":
            return 0 if run_cases(options.cases, options.proxy_mode) else 1
        if options.command == "demo":
            importlib.import_module("demo").show(options.proxy_mode, options.once)
        else:
            up(options)
            stays = True
        return 0
    except KeyboardInterrupt:
        return 130
    except PROBLEMS as problem:
        print(f"kubernetes: {describe(problem)}", file=sys.stderr)
        return 1
    finally:
        signal.signal(signal.SIGTERM, signal.SIG_IGN)
        signal.signal(signal.SIGINT, signal.SIG_IGN)
        if not stays:
            network.down()


sys.exit(main())
