namespace GaleLb.Cli.Tests.Import;

public sealed class MetalLbImportTests
{
    private const string One = "addresses: [10.0.0.1/32]";

    [Theory]
    [InlineData("192.0.2.0/24", false, "192.0.2.0-192.0.2.255")]
    [InlineData("10.0.0.250/28, 10.0.1.1/32", false, "10.0.0.240-10.0.0.255 10.0.1.1")]
    [InlineData("10.0.0.5 - 10.0.0.9", false, "10.0.0.5-10.0.0.9")]
    [InlineData("10.0.0.0/23", true, "10.0.0.1-10.0.0.254 10.0.1.1-10.0.1.254")]
    [InlineData("10.0.0.255-10.0.2.0, 10.0.3.16/28", true, "10.0.1.1-10.0.1.254 10.0.3.16-10.0.3.31")]
    [InlineData("'fd00::/64'", true, "fd00::-fd00::ffff:ffff:ffff:ffff")]
    public async Task Import_Addresses_AreThoseThatMetalLbAssigns(string addresses, bool avoids, string ranges)
    {
        ImportedFiles result = await ImportAsync(Pool("a", $"addresses: [{addresses}], avoidBuggyIPs: {avoids}"));

        string.Join(' ', result.Options.Pools.Single().Ranges).Should().Be(ranges);
        result.Verdict.Should().EndWith("the result is equivalent");
        result.Options.ToClusterSettings().Services.Should().BeEmpty();
        result.Run.Output.Should().Contain("failover = \"arp\"").And.NotContain("node_health");
    }

    [Theory]
    [InlineData("""
        apiVersion: v1
        items:
        - apiVersion: metallb.io/v1beta1
          kind: IPAddressPool
          metadata:
            annotations:
              kubectl.kubernetes.io/last-applied-configuration: |
                {"apiVersion":"metallb.io/v1beta1","kind":"IPAddressPool"}
            name: &name shop
          spec:
            addresses:
            - 10.0.0.1/32
            autoAssign: no
            serviceAllocation: {namespaces: [*name], serviceSelectors: []}
          status: {assignedIPv4: 1}
        - kind: L2Advertisement
        kind: List
        ---
        """)]
    [InlineData("""
        {"apiVersion":"metallb.io/v1beta1","kind":"IPAddressPoolList","items":[{"kind":"IPAddressPool","metadata":{"name":"shop"},
        "spec":{"addresses":["10.0.0.1/32"],"autoAssign":false,"avoidBuggyIPs":null,"serviceAllocation":{"namespaces":["shop"]}}}]}
        """)]
    public async Task Import_List_KeepsTheReservation(string text)
    {
        ImportedFiles result = await ImportAsync(text);

        result.Run.Output.Should().Contain("name = \"shop\"\naddresses = [\"10.0.0.1\"]\nauto_assign = false\nnamespaces = [\"shop\"]\n");
        result.ShouldHaveNotes();
    }

    [Fact]
    public async Task Import_Priorities_GiveTheOrderOfPools()
    {
        ImportedFiles result = await ImportAsync(
            Pool("a", One) + Pool("b", "addresses: [10.0.0.2/32], serviceAllocation: {priority: 0}")
            + Pool("c", "addresses: [10.0.0.3/32], serviceAllocation: {priority: 10}")
            + Pool("d", "addresses: [10.0.0.4/32], serviceAllocation: {priority: 9}"));

        result.Run.Output.Should().Contain("""pools = ["d", "c", "b", "a"]""");
    }

    [Theory]
    [InlineData("namespaceSelectors")]
    [InlineData("serviceSelectors")]
    public async Task Import_Selectors_DoNotOpenThePool(string key)
    {
        ImportedFiles result = await ImportAsync(Pool("a", One + ", serviceAllocation: {" + key + ": [{matchLabels: {a: b}}]}"));

        result.Options.Pools.Single().AutoAssign.Should().BeFalse();
        result.ShouldHaveNotes($"4: must be resolved: {key}: pools do not select by labels");
    }

    [Theory]
    [InlineData("a", "addresses: [10.1.0.1/32]", "6: must be resolved: the pool \"a\" was left out: name: another pool")]
    [InlineData("b", One, "6: must be resolved: the pool \"b\" was left out: addresses: 10.0.0.1 overlaps")]
    [InlineData("b", "", "6: must be resolved: the pool \"b\" was left out: addresses: 1 to 64")]
    [InlineData("b", "addresses: [10.1.0.1/32, $RANGE]", "9: must be resolved: $RANGE: was left out")]
    [InlineData("b", "addresses: [10.1.0.1/32, 127.0.0.0/24]", "9: must be resolved: 127.0.0.0/24: *loopback")]
    [InlineData("b", "addresses: [10.1.0.0/16], avoidBuggyIPs: true", "9: must be resolved: avoidBuggyIPs: the pool keeps")]
    [InlineData("b", "addresses: [10.1.0.1/32], <<: {autoAssign: false}", "9: must be resolved: <<: merged keys")]
    [InlineData("b", "addresses: [10.1.0.1/32], auto-assign: false", "9: must be resolved: auto-assign: galectl does not know")]
    public async Task Import_PoolThatIsNotEquivalent_GetsANote(string name, string spec, string note) =>
        (await ImportAsync(Pool("a", One) + Pool(name, spec))).ShouldHaveNotes(note);

    [Theory]
    [InlineData("kind: Namespace", "6: Namespace: objects of this kind are not converted")]
    [InlineData("kind: BGPPeer", "6: must be resolved: BGPPeer: *bgp.md")]
    [InlineData("kind: AddressPool", "6: must be resolved: AddressPool: *former format")]
    [InlineData("kind: ConfigMap\ndata: {config: 'address-pools: []'}", "6: must be resolved: ConfigMap: *former format")]
    [InlineData("spec: {}", "6: must be resolved: this object has no kind")]
    [InlineData("kind: L2Advertisement\nspec: {ipAddressPools: [a], interfaces: [eth1]}", "7: interfaces: *net_interface_public")]
    [InlineData("kind: L2Advertisement\nspec: {ipAddressPools: [b]}", "1: a: no L2Advertisement names this pool")]
    public async Task Import_OtherObject_GetsANote(string text, string note) =>
        (await ImportAsync(Pool("a", One) + text)).ShouldHaveNotes(note);

    [Theory]
    [InlineData("", 1, "and no pool")]
    [InlineData("kind: IPAddressPool", 2, "f:2: kind: is given twice")]
    [InlineData("spec: [a", 2, "is not valid YAML")]
    [InlineData("spec: {{ .Values.spec }}", 2, "f:2: expected a key; if this is a template")]
    [InlineData("spec: &a [*a]", 2, "f:2: *a: expected a complete value")]
    [InlineData("spec: {addresses: 10.0.0.0/24}", 2, "f:2: addresses: expected a list")]
    [InlineData("spec: {autoAssign: never}", 2, "f:2: autoAssign: expected true or false")]
    [InlineData("spec: {serviceAllocation: [shop]}", 2, "f:2: serviceAllocation: expected keys")]
    public async Task Import_WrongFile_WritesNothing(string text, int exitCode, string error)
    {
        GalectlRun run = await ImportedFiles.RunAsync(("f", $"kind: IPAddressPool\n{text}"));

        (run.ExitCode, run.Output).Should().Be((exitCode, ""));
        run.Error.Should().Contain(error);
    }

    [Fact]
    public async Task Import_BeyondALimit_IsRefused()
    {
        string[] files =
        [
            $"kind: {new string('[', 100)}{new string(']', 100)}",
            "kind: &a0 x\n" + string.Concat(Enumerable.Range(1, 40).Select(i => $"k{i}: &a{i} [*a{i - 1}, *a{i - 1}]\n")),
            string.Concat(Enumerable.Range(1, 65).Select(i => Pool($"p{i}", $"addresses: [10.0.0.{i}/32]"))),
        ];

        foreach (string file in files)
            (await ImportedFiles.RunAsync(("f", file))).Error.Should().Match("galectl: f:*at most 64*");
    }

    private static string Pool(string name, string spec) =>
        $"apiVersion: metallb.io/v1beta1\nkind: IPAddressPool\nmetadata: {{name: {name}}}\nspec: {{{spec}}}\n---\n";

    private static Task<ImportedFiles> ImportAsync(string text) => ImportedFiles.OfAsync(("f", text));
}
