using System.Collections.Immutable;
using System.Globalization;
using GaleLb.State.Pools;

namespace GaleLb.Import.MetalLb;

/// <summary>Converts the IPAddressPool objects of MetalLB, and accounts for all other objects beside them.</summary>
internal sealed class MetalLbImport(ImportedSetup setup)
{
    private const string FormerFormat = "pools in this former format are left out; convert them to IPAddressPool objects first";
    private const string Merge = "merged keys are not read; import the output of kubectl get -o yaml";

    /// <summary>MetalLB tries pools with a priority first, then other pools with a serviceAllocation, and then the rest.</summary>
    private const long WithoutPriority = long.MaxValue - 1, WithoutAllocation = long.MaxValue;

    private static readonly Vocabulary Kinds = new Vocabulary()
        .Harmless("ServiceL2Status ServiceBGPStatus ConfigurationState")
        .Blocking("AddressPool", FormerFormat)
        .Blocking("BGPAdvertisement BGPPeer BFDProfile Community", "GaleLB does not speak BGP itself; see docs/operations/bgp.md")
        .Noted("*", "objects of this kind are not converted");

    private static readonly Vocabulary ObjectKeys = new Vocabulary().Harmless("apiVersion kind metadata spec status").Blocking("<<", Merge);

    private static readonly Vocabulary PoolKeys = new Vocabulary()
        .Harmless("addresses autoAssign avoidBuggyIPs serviceAllocation").Blocking("<<", Merge);

    private static readonly Vocabulary AllocationKeys = new Vocabulary().Harmless("namespaces priority").Blocking("<<", Merge).Blocking(
        "namespaceSelectors serviceSelectors",
        "pools do not select by labels, so this one gets auto_assign = false; list its namespaces, or let its Services name it");

    private static readonly Vocabulary AdvertisementKeys = new Vocabulary()
        .Harmless("ipAddressPools")
        .Noted("ipAddressPoolSelectors serviceSelectors", "the replicas announce the addresses of all pools and Services")
        .Noted("nodeSelectors interfaces", "the replicas announce all addresses, on net_interface_public");

    /// <summary>The pools that each L2Advertisement names; none stands for all.</summary>
    private readonly List<string[]> _advertised = [];

    /// <param name="documents">Those of all files.</param>
    /// <exception cref="ImportException">A value has a type that Kubernetes would refuse, or there are too many pools.</exception>
    public void Read(IEnumerable<Statement> documents)
    {
        foreach (Statement document in documents.Where(HasContent))
        {
            bool isList = document.Value("kind")?.EndsWith("List", StringComparison.Ordinal) == true;
            foreach (Statement item in isList ? Items(document.Find("items")) : [document])
                ReadObject(item);
        }

        if (_advertised.Count == 0 || _advertised.Any(names => names.Length == 0))
            return;
        foreach (ImportedPool pool in setup.Pools.ExceptBy(_advertised.SelectMany(names => names), pool => pool.Definition.Name))
            setup.Note(pool.At, $"{pool.Definition.Name}: no L2Advertisement names this pool, but the replicas announce its addresses");
    }

    private static bool HasContent(Statement? value) => value is { Words.Length: > 1 } or { Children.Count: > 0 };

    private static ImportException Expected(Statement value, string what) => new($"{value.At}: {value.Keyword}: expected {what}");

    private static List<Statement> Items(Statement? list) =>
        list is { Words.Length: > 1 } or { Children: [{ Keyword: not ManifestReader.Item }, ..] }
            ? throw Expected(list, "a list") : list?.Children ?? [];

    private static string[] Texts(Statement? list) =>
        [.. Items(list).Select(item => item.Words is [_, string text] ? text : throw Expected(list!, "a list of texts"))];

    /// <summary>Accepts the words of YAML 1.1, as kubectl does.</summary>
    private static bool? Flag(Statement? value) => !HasContent(value) ? null : value!.Words[^1].ToLowerInvariant() switch
    {
        "true" or "yes" or "y" or "on" => true,
        "false" or "no" or "n" or "off" => false,
        _ => throw Expected(value, "true or false"),
    };

    private static long RankOf(Statement? allocation)
    {
        Statement? given = allocation?.Find("priority");
        if (!HasContent(given))
            return allocation is null ? WithoutAllocation : WithoutPriority;
        if (!long.TryParse(given!.Words[^1], CultureInfo.InvariantCulture, out long priority))
            throw Expected(given, "a number");
        return priority > 0 ? priority : WithoutPriority;
    }

    /// <summary>MetalLB ignores the host bits of a prefix, and assigns both of its ends.</summary>
    private static AddressRange WithEnds(AddressRange prefix)
    {
        UInt128 hosts = prefix.High.Bits - prefix.Low.Bits, network = prefix.Low.Bits & ~hosts;
        return new(prefix.Low with { Bits = network }, prefix.Low with { Bits = network | hosts }, IsPrefix: false);
    }

    /// <summary>Returns the parts of a range between the IPv4 addresses that end in .0 and .255.</summary>
    private static IEnumerable<AddressRange> WithoutBuggy(AddressRange range)
    {
        if (range.Low.V6)
        {
            yield return range;
            yield break;
        }

        for (UInt128 block = range.Low.Bits >> 8 << 8; block <= range.High.Bits; block += 256)
        {
            UInt128 low = UInt128.Max(block + 1, range.Low.Bits), high = UInt128.Min(block + 254, range.High.Bits);
            if (low <= high)
                yield return new(range.Low with { Bits = low }, range.Low with { Bits = high }, IsPrefix: false);
        }
    }

    private void ReadObject(Statement item)
    {
        switch (item.Value("kind"))
        {
            case null:
                setup.Block(item.At, "this object has no kind, so it is left out");
                break;
            case "IPAddressPool":
                ReadPool(item);
                break;
            case "L2Advertisement":
                Account(item.Find("spec"), AdvertisementKeys);
                _advertised.Add(Texts(item.Find("spec")?.Find("ipAddressPools")));
                break;
            case "ConfigMap" when item.Find("data")?.Value("config")?.Contains("address-pools", StringComparison.Ordinal) == true:
                setup.Block(item.At, $"ConfigMap: {FormerFormat}");
                break;
            case var kind:
                Kinds.Account(kind, item.At, setup);
                break;
        }
    }

    private void ReadPool(Statement item)
    {
        if (setup.Pools.Count == AddressPool.PoolsMax)
            throw new ImportException($"{item.At}: is one pool too many; a cluster has at most {AddressPool.PoolsMax}");
        Statement? spec = item.Find("spec"), allocation = spec?.Find("serviceAllocation");
        Account(item, ObjectKeys);
        Account(spec, PoolKeys);
        Account(allocation, AllocationKeys);
        bool hasSelectors = HasContent(allocation?.Find("namespaceSelectors")) || HasContent(allocation?.Find("serviceSelectors"));
        AddressPool pool = new(item.Find("metadata")?.Value("name") ?? "", spec is null ? [] : ReadRanges(spec))
        {
            AutoAssign = Flag(spec?.Find("autoAssign")) != false && !hasSelectors,
            Namespaces = [.. Texts(allocation?.Find("namespaces")).Distinct()],
        };
        if (AddressPool.Check([.. setup.Pools.Select(other => other.Definition), pool]) is { } wrong)
            setup.Block(item.At, $"the pool \"{pool.Name}\" was left out: {wrong.Field.Split('.')[^1]}: {wrong.Message}");
        else
            setup.Pools.Add(new ImportedPool(item.At, pool, RankOf(allocation)));
    }

    private ImmutableArray<AddressRange> ReadRanges(Statement spec)
    {
        Statement? list = spec.Find("addresses"), avoids = spec.Find("avoidBuggyIPs");
        ImmutableArray<AddressRange> ranges = [.. Texts(list).Zip(Items(list), ReadRange).OfType<AddressRange>()];
        if (Flag(avoids) != true)
            return ranges;
        ImmutableArray<AddressRange> parts = [.. ranges.SelectMany(WithoutBuggy).Take(AddressPool.RangesMax + 1)];
        if (parts.Length <= AddressPool.RangesMax)
            return parts;
        setup.Block(avoids!.At, "avoidBuggyIPs: the pool keeps the addresses that end in .0 and .255, because it would need more than "
            + $"{AddressPool.RangesMax} ranges without them; list only the ranges that you need");
        return ranges;
    }

    private AddressRange? ReadRange(string text, Statement item)
    {
        if (AddressRange.TryParse(text, out AddressRange? range) && range.IsPrefix)
            range = WithEnds(range);
        if ((range is null ? "is no range or prefix" : range.Check()) is not { } fault)
            return range;
        setup.Block(item.At, $"{text}: was left out, because it {fault}");
        return null;
    }

    private void Account(Statement? mapping, Vocabulary vocabulary)
    {
        if (mapping is { Words.Length: > 1 } or { Children: [{ Keyword: ManifestReader.Item }, ..] })
            throw Expected(mapping, "keys with values");
        foreach (Statement key in mapping?.Children.Where(HasContent) ?? [])
            vocabulary.Account(key.Keyword, key.At, setup);
    }
}
