using GaleLb.Kube.Model;
using GaleLb.Kube.Tests.Planning;
using static GaleLb.Kube.Tests.Reconciling.AddressFixture;

namespace GaleLb.Kube.Tests.Reconciling;

/// <summary>A backup, an older release or another program has changed the group or a status.</summary>
public sealed class AddressRecoveryTests : IDisposable
{
    private const string Shared = "metallb.io/allow-shared-ip=k", Key = "share-address=k";

    private readonly AddressFixture _test = new();

    private TestCluster Cluster => _test.Cluster;

    public void Dispose() => _test.Dispose();

    [Theory]
    [InlineData(Shared, 1)]
    [InlineData("pool=other", 21)]
    [InlineData($"addresses={Net}21", 21)]
    [InlineData("share-address=j", 21)]
    public async Task Write_OlderReleaseMovedAPartner_ReturnsUnlessItAsked(string annotation, int address)
    {
        _test.Add("a", 80, Shared);
        _test.Add("x/b", 81, Shared);
        _test.SetStatus("a", $"{Net}1");
        _test.SetStatus("x/b", $"{Net}1");
        await _test.SettleAsync();

        await RenumberAsync(21, ("x/b", [annotation]));

        (await _test.SettleAsync()).Should().Be($"a 1 Served, x/b {address} Served");
    }

    [Fact]
    public async Task Write_OlderReleaseMovedAKeyForItsFirstService_AllStay()
    {
        _test.Add("a", 80, Key);
        _test.Add("b", 81, Key);
        await _test.SettleAsync();

        await RenumberAsync(21, ("a", [Key, "pool=other"]), ("b", [Key]));

        (await _test.SettleAsync()).Should().Be("a 21 Served, b 21 Served");
    }

    [Fact]
    public async Task Write_OlderReleaseReplacedAnAddressInNoPool_ReturnsWhenAPoolHasIt()
    {
        _test.Add("a", 80);
        _test.SetStatus("a", $"{Net}15");
        await _test.SettleAsync();
        await RenumberAsync(1, ("a", []));
        (await _test.SettleAsync()).Should().Be("a 1 AddressKept");

        _test.SetPublicPool(1, 15);

        (await _test.SettleAsync()).Should().Be("a 15 Served");
    }

    [Fact]
    public async Task Write_FormerAddressHasANewService_Stays()
    {
        _test.Add("a", 80);
        await _test.SettleAsync();
        _test.Add("b", 81, $"addresses={Net}1");

        await RenumberAsync(2, ("a", []));
        _test.ForgetRequests("b");

        (await _test.SettleAsync()).Should().Be("a 2 Served, b 1 Served");
    }

    [Fact]
    public async Task Write_OlderBackupIsRestored_ChangesNoStatus()
    {
        _test.Add("db", 80);
        await _test.SettleAsync();
        Action restore = _test.Backup();
        Cluster.Annotate("db", "pool=other");
        _test.Add("x/web", 80, $"addresses={Net}1");
        await _test.SettleAsync();
        _test.ReserveOtherPool("nobody");
        _test.Writes.Clear();

        restore();

        (await _test.SettleAsync()).Should().Be("db 21 Served, x/web 1 Served");
        _test.Writes.Should().NotContainMatch("status *");
    }

    [Fact]
    public async Task Write_FormerAddressIsWithAnotherBalancer_Stays()
    {
        _test.Add("a", 80);
        await _test.SettleAsync();
        await RenumberAsync(2, ("a", []));
        Cluster.Add("foreign", spec => spec.LoadBalancerClass = "other");
        _test.SetStatus("foreign", $"{Net}1");

        (await _test.SettleAsync()).Should().Be("a 2 Served, foreign (1)");
    }

    [Fact]
    public async Task Write_FormerPartnerHasTakenItsPort_Stays()
    {
        _test.Add("a", 80, Shared);
        _test.Add("b", 81, Shared);
        await _test.SettleAsync();
        await RenumberAsync(2, ("b", [Shared]));
        Cluster["a"].Spec.Ports = [TestCluster.Port(81)];
        Cluster.SetPods("a", "w1");

        (await _test.SettleAsync()).Should().Be("a 1 Served, b 2 Served");
    }

    [Fact]
    public async Task Write_DisplacedServiceAsksForAnotherPool_GoesThereAtOnce()
    {
        _test.Add("a", 80);
        await _test.SettleAsync();
        await RenumberAsync(2, ("a", ["pool=other"]));
        _test.Writes.Clear();

        (await _test.SettleAsync()).Should().Be("a 21 Served");

        _test.Writes.Should().NotContainMatch($"status a * {Net}1 *");
    }

    [Theory]
    [InlineData("forwarding=dsr", "InvalidAnnotation")]
    [InlineData($"addresses={Net}99", "AddressUnavailable")]
    public async Task Write_StatusOfAServiceWithAFaultIsEmptied_StaysServed(string annotation, string reason)
    {
        _test.Add("a", 80);
        await _test.SettleAsync();
        Cluster.Annotate("a", annotation);

        _test.SetStatus("a");

        (await _test.SettleAsync()).Should().Be($"a 1 {reason}");
    }

    /// <summary>Moves Services as a release does that leaves the condition of requests alone.</summary>
    private async Task RenumberAsync(int address, params (string Name, string[] Annotations)[] services)
    {
        Dictionary<string, IReadOnlyList<Condition>> before = services.ToDictionary(s => s.Name, s => Cluster[s.Name].Status.Conditions);
        foreach ((string name, _) in services)
            Cluster.Annotate(name, Shared, $"addresses={Net}{address}");
        await _test.SettleAsync();
        foreach ((string name, string[] annotations) in services)
        {
            Cluster.Annotate(name, annotations);
            Cluster.Put(Cluster[name] with { Status = Cluster[name].Status with { Conditions = before[name] } });
        }
    }
}
