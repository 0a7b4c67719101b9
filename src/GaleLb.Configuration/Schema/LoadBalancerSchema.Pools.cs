using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using GaleLb.Configuration.Toml;
using GaleLb.State.Pools;

namespace GaleLb.Configuration.Schema;

internal static partial class LoadBalancerSchema
{
    public static class Pools
    {
        public static readonly ConfigurationSection Section = new("pools",
            "Addresses that groups can claim for their services, as gale-kube does (docs/operations/pools.md). The first start of a "
            + "cluster copies the pools into its log. After that, `galectl apply` and a reload change them.")
        { Repeated = true, Change = KeyChange.Api, InDigest = true };

        public static readonly ConfigurationKey<string> Name = Section.Key("name",
            TextKinds.Text(
                $"a name of 1 to {AddressPool.NameMax} letters, digits, '.', '_' and '-' that begins with a letter or digit",
                name => AddressPool.CheckName(name) is null),
            null, "Name of the pool, unique in the cluster.");

        public static readonly ConfigurationKey<ImmutableArray<AddressRange>> Addresses = Section.Key("addresses",
            ValueKinds.ListOf(
                new ValueKind<AddressRange>(AddressRange.Expected, ReadRange),
                "a list of addresses, ranges and prefixes such as [\"203.0.113.10-203.0.113.50\"]", mayBeEmpty: false),
            null,
            "Addresses of the pool, which are assigned in this order. No two items of any pools may overlap. A prefix with more than two "
            + "addresses leaves out its first one, and with IPv4 also its last one.");

        public static readonly ConfigurationKey<bool> AutoAssign = Section.Key("auto_assign", ValueKinds.Boolean, "true",
            "With false, only Services that name the pool or one of its addresses get an address of it. Assigned addresses stay.");

        public static readonly ConfigurationKey<ImmutableArray<string>> Namespaces = Section.Key("namespaces",
            ValueKinds.ListOf(
                TextKinds.Text(AddressPool.NamespaceExpected, AddressPool.IsNamespace), "a list of namespaces such as [\"ingress\"]"),
            "[]", "Only Services of these Kubernetes namespaces get an address of the pool; empty for all. Assigned addresses stay.");

        private static bool ReadRange(
            TomlValue value, string path, ConfigurationReport report, [MaybeNullWhen(false)] out AddressRange result)
        {
            result = null;
            if (value is not TomlString text)
            {
                return ValueKinds.Fail(value, path, report, AddressRange.Expected);
            }

            string? fault = AddressRange.TryParse(text.Value, out result) ? result.Check() : "is not one";
            return fault is null || ValueKinds.Fail(value, path, report, AddressRange.Expected, fault);
        }
    }
}
