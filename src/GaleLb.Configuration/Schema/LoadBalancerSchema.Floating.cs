using System.Collections.Immutable;
using GaleLb.State.Keys;

namespace GaleLb.Configuration.Schema;

internal static partial class LoadBalancerSchema
{
    public static class Floating
    {
        public static readonly ConfigurationSection Section = new ConfigurationSection("floating",
            "Addresses that move to a replica whose own server works (docs/operations/floating.md). They need failover = \"arp\". "
            + "Each machine takes exec, on_hold and on_release only from its own file, and runs them as root.")
        { Repeated = true, Change = KeyChange.Api, InDigest = true }.With(FloatingKeys.All);

        public static readonly ConfigurationSection CheckTable = new("floating.check",
            "It has the keys of [services.check], except for the fallbacks. Without port, it only sets interval, timeout, rise and fall "
            + "for unit, process and exec.")
        { Change = KeyChange.Api, InDigest = true };

        public static readonly ConfigurationKey<ImmutableArray<string>> Exec =
            Section.Key("exec", CheckKinds.Exec, "none", "Program that must exit with code 0.", inDigest: false);

        public static readonly ConfigurationKey<ImmutableArray<string>> OnHold =
            Section.Key("on_hold", CheckKinds.Exec, "none", "Program that runs when the addresses have come.", inDigest: false);

        public static readonly ConfigurationKey<ImmutableArray<string>> OnRelease =
            Section.Key("on_release", CheckKinds.Exec, "none", "Program that runs when the addresses go.", inDigest: false);
    }
}
