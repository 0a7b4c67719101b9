using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Keys;
using GaleLb.State.Scheduling;
using GaleLb.State.Services;

namespace GaleLb.State.Tests.Forwarding;

/// <summary>Tests that the digest of the table has exactly the keys that are declared to reach packets.</summary>
public sealed class ForwardingTableDigestTests
{
    private static readonly ServiceDefinition Plain = Cluster.Service("db", 5432, "203.0.113.10");

    /// <summary>Each key that reaches packets can be changed in at least one of these.</summary>
    private static readonly ServiceDefinition[] Services =
    [
        Plain,
        Plain with { Protocol = Protocol.Udp },
        Plain with { Forwarding = ForwardingMode.L3 },
        Plain with { TargetPort = 81, Persistence = new(60_000), ClientLimits = new(5, 5) },
    ];

    public static TheoryData<string> MarkedKeys => [.. ServiceKeys.All.Stored.Where(key => key.ReachesPackets).Select(key => key.Name)];

    public static TheoryData<string> LimitKeys => [.. ClientLimitKeys.All.Stored.Select(key => key.Name)];

    [Theory]
    [MemberData(nameof(MarkedKeys))]
    public void Digest_KeyThatReachesPackets_ChangesWithIt(string name)
    {
        Key<ServiceDefinition> key = ServiceKeys.All.Stored.Single(key => key.Name == name);

        // Schedulers with the same lookup differ only in their rings.
        (ServiceDefinition Before, ServiceDefinition After)[] changes =
            [.. Changes(key).Where(change => key != ServiceKeys.Scheduler || LookupOf(change.Before) != LookupOf(change.After))];

        changes.Should().NotBeEmpty("one of the services of this test must allow a change of {0}", name);
        foreach ((ServiceDefinition before, ServiceDefinition after) in changes)
            DigestOf(after).Should().NotBe(DigestOf(before), "{0} differs from {1}", after, before);

        static RingLookup LookupOf(ServiceDefinition service) => service.Scheduler.Implementation().Lookup;
    }

    [Theory]
    [MemberData(nameof(LimitKeys))]
    public void Digest_KeyOfClientLimits_ChangesWithIt(string name)
    {
        ClientLimits limits = new(5, 5);

        KeySamples.Changes(ClientLimitKeys.All.Stored.Single(key => key.Name == name), limits).Prepend(limits)
            .Select(one => DigestOf(Plain with { ClientLimits = one })).Should().HaveCountGreaterThan(1).And.OnlyHaveUniqueItems();
    }

    [Fact]
    public void Digest_OtherKeysOfAServiceWithoutNodes_StaysTheSame()
    {
        (ServiceDefinition Before, ServiceDefinition After)[] changes =
            [.. ServiceKeys.All.Stored.Where(key => !key.ReachesPackets).SelectMany(Changes)];

        changes.Should().NotBeEmpty();
        foreach ((ServiceDefinition before, ServiceDefinition after) in changes)
            DigestOf(after).Should().Be(DigestOf(before), "packets are the same for {0}", after);
    }

    private static IEnumerable<(ServiceDefinition Before, ServiceDefinition After)> Changes(Key<ServiceDefinition> key) =>
        from before in Services
        from after in KeySamples.Changes(key, before)
        where after != before && after.Check() is null
        select (before, after);

    private static string DigestOf(ServiceDefinition service)
    {
        Cluster cluster = Cluster.Bootstrapped();
        cluster.Apply(new AddService(service)).IsOk.Should().BeTrue("{0} is valid", service);
        return cluster.Table().Digest;
    }
}
