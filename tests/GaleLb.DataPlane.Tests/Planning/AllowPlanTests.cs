using System.Collections.Immutable;
using System.Net;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Planning;
using GaleLb.State.Blocks;
using GaleLb.State.Forwarding;
using static GaleLb.DataPlane.Tests.Support.Tables;

namespace GaleLb.DataPlane.Tests.Planning;

/// <summary>Tests services that are for some networks of clients only.</summary>
public sealed class AllowPlanTests
{
    private static readonly ClientPrefix One = new(IPAddress.Parse("198.51.100.0"), 24), Two = new(IPAddress.Parse("2001:db8::"), 32);

    private readonly MapImage _image = new();

    /// <summary>In each order of the steps, no client that both tables allow is dropped, and nobody else gets through.</summary>
    [Fact]
    public void Plan_NetworksThatChange_AreWrittenBeforeTheServiceAndRemovedAfterIt()
    {
        Apply(1).Should().Equal(nameof(WriteService));
        Apply(2, One).Should().Equal(nameof(WriteAllowed), nameof(WriteService));
        _image.Services.Values.Should().OnlyContain(service => service.Flags.HasFlag(GaleServiceFlag.Allow));
        Apply(3, One, Two).Should().Equal(nameof(WriteAllowed));
        _image.Allowed.Select(key => (key.PrefixLength, key.Version))
            .Should().BeEquivalentTo([(32u + 96 + 24, (ushort)4), (32u + 32, (ushort)6)]);
        Apply(4, Two).Should().Equal(nameof(RemoveAllowed));
        Apply(5).Should().Equal(nameof(WriteService), nameof(RemoveAllowed));
        _image.Allowed.Should().BeEmpty();
    }

    private IEnumerable<string> Apply(ulong index, params ImmutableArray<ClientPrefix> allow)
    {
        ForwardingTable table = Of(index, [Service(1, null, 80, null).With(d => d with { Allow = allow })], [], []);
        ImmutableArray<MapOperation> plan = Planner.Plan(
            _image, table, new LocalBinding([IPAddress.Parse("192.0.2.1")]), nowMs: 0, graceMs: 0);
        foreach (MapOperation operation in plan)
            _image.Record(operation, nowMs: 0);
        return plan.Select(operation => operation.GetType().Name);
    }
}
