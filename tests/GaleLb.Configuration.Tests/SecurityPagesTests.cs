using System.Text;

namespace GaleLb.Configuration.Tests;

/// <summary>Tests the parts of files that the pages about keys and certificates show.</summary>
public sealed class SecurityPagesTests
{
    private const string Node = "load_balancer.addresses = [{ ip = '10.0.0.1' }]";
    private const string Replica = """
        private_interface.net_interface_private = "eth0"
        public_interface.net_interface_public = "eth0"
        load_balancer_quorum.addresses = [{ ip = "10.0.0.1", port = 9090 }]
        [[services]]
        name = "db"
        port = 5432
        """;

    [Theory]
    [InlineData("security.md")]
    [InlineData("own-certificates.md")]
    [InlineData("laptop.md")]
    public void Examples_AddedToAFile_AreValid(string page)
    {
        string[] parts = File.ReadAllText(Path.Combine(TestFiles.RepositoryRoot, "docs", "operations", page)).Split("```toml\n");

        parts.Length.Should().BeGreaterThan(1);
        foreach (string block in parts.Skip(1).Select(rest => rest.Split("```")[0]))
        {
            var errors = block.Contains("/etc/gale-node/", StringComparison.Ordinal)
                ? ConfigurationFile.ReadNode("node.toml", Encoding.UTF8.GetBytes($"{Node}\n{block}")).Errors
                : ConfigurationFile.ReadLoadBalancer("lb.toml", Encoding.UTF8.GetBytes($"{Replica}\n{block}")).Errors;
            errors.Should().BeEmpty();
        }
    }
}
