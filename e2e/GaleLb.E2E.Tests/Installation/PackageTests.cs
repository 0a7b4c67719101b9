using System.Text.RegularExpressions;

namespace GaleLb.E2E.Tests.Installation;

/// <summary>Creates the packages once for all tests from the executables in bin/, and unpacks them.</summary>
public class PackageFixture : IAsyncLifetime
{
    public PackageFixture() => Directory = Repository.Scratch(GetType().Name);

    public string Directory { get; }

    public string Tree => Path.Combine(Directory, "tree");

    public string Deb(string name) => System.IO.Directory.GetFiles(Directory, $"{name}_*.deb").Single();

    public async Task InitializeAsync()
    {
        await Command.SucceedAsync(
            Path.Combine(Repository.Root, "eng/package/build.sh"), "-z", "0", Path.GetDirectoryName(Repository.Binary("gale-lb"))!,
            Directory);
        foreach (var name in PackageTests.Names)
        {
            await Command.SucceedAsync("dpkg-deb", "-x", Deb(name), Tree);
        }
    }

    public Task DisposeAsync()
    {
        System.IO.Directory.Delete(Directory, recursive: true);
        return Task.CompletedTask;
    }
}

/// <summary>Tests the content of the Debian packages and whether their parts fit together. Needs no root.</summary>
[Trait("Category", "Packages")]
public sealed partial class PackageTests(PackageFixture packages) : IClassFixture<PackageFixture>
{
    public static readonly string[] Names = ["gale-lb", "gale-node", "gale-kube", "galectl"];

    private static readonly Dictionary<string, string[]> Contents = new(StringComparer.Ordinal)
    {
        ["gale-lb"] =
        [
            "/etc/gale-lb/lb.toml", "/usr/bin/gale-lb", "/usr/lib/sysctl.d/50-gale-lb.conf", "/usr/lib/systemd/system/gale-lb.service",
            "/usr/lib/systemd/system/gale-lb-pins.service", "/usr/lib/systemd/system/gale-lb-addresses.service",
            "/usr/lib/systemd/system/gale-lb-programs.socket", "/usr/lib/systemd/system/gale-lb-programs.service",
            "/usr/lib/systemd/system/gale-lb-backup.service", "/usr/lib/systemd/system/gale-lb-backup.timer",
            "/usr/lib/sysusers.d/gale-lb.conf", "/usr/share/bash-completion/completions/gale-lb", "/usr/share/doc/gale-lb/changelog.gz",
            "/usr/share/doc/gale-lb/copyright", "/usr/share/gale-lb/monitoring/alerts.yml", "/usr/share/gale-lb/monitoring/grafana.json",
            "/usr/share/lintian/overrides/gale-lb", "/usr/share/man/man5/gale-lb.toml.5.gz",
            "/usr/share/man/man8/gale-lb.8.gz", "/usr/share/zsh/vendor-completions/_gale-lb", "/usr/share/gale-lb/lb.schema.json",
        ],
        ["gale-node"] =
        [
            "/etc/gale-node/node.toml", "/usr/bin/gale-node", "/usr/lib/systemd/system/gale-node.service",
            "/usr/lib/sysusers.d/gale-node.conf", "/usr/share/bash-completion/completions/gale-node",
            "/usr/share/doc/gale-node/changelog.gz", "/usr/share/doc/gale-node/copyright", "/usr/share/doc/gale-node/examples/l2.conf",
            "/usr/share/doc/gale-node/examples/l3.conf", "/usr/share/doc/gale-node/examples/service.conf",
            "/usr/share/lintian/overrides/gale-node", "/usr/share/man/man5/gale-node.toml.5.gz", "/usr/share/man/man8/gale-node.8.gz",
            "/usr/share/zsh/vendor-completions/_gale-node", "/usr/share/gale-node/node.schema.json",
        ],
        ["gale-kube"] =
        [
            "/etc/gale-kube/example.toml", "/usr/bin/gale-kube", "/usr/lib/systemd/system/gale-kube@.service",
            "/usr/lib/sysusers.d/gale-kube.conf", "/usr/share/bash-completion/completions/gale-kube",
            "/usr/share/doc/gale-kube/changelog.gz", "/usr/share/doc/gale-kube/copyright", "/usr/share/gale-kube/kubeconfig.sh",
            "/usr/share/gale-kube/rbac.yaml", "/usr/share/lintian/overrides/gale-kube", "/usr/share/man/man5/gale-kube.toml.5.gz",
            "/usr/share/man/man8/gale-kube.8.gz", "/usr/share/zsh/vendor-completions/_gale-kube",
        ],
        ["galectl"] =
        [
            "/usr/bin/galectl", "/usr/share/bash-completion/completions/galectl", "/usr/share/doc/galectl/changelog.gz",
            "/usr/share/doc/galectl/copyright", "/usr/share/lintian/overrides/galectl", "/usr/share/man/man1/galectl.1.gz",
            "/usr/share/zsh/vendor-completions/_galectl",
        ],
    };

    public static TheoryData<string> Packages => [.. Names];

    [Theory]
    [MemberData(nameof(Packages))]
    public async Task Package_OfEachName_HoldsTheseFilesOfRoot(string name)
    {
        var listed = (await Command.SucceedAsync("dpkg-deb", "-c", packages.Deb(name))).Split('\n', StringSplitOptions.RemoveEmptyEntries);

        listed.Should().OnlyContain(line => line.Contains(" root/root ", StringComparison.Ordinal));
        listed.Where(line => line[0] == '-').Select(line => line[line.IndexOf("./", StringComparison.Ordinal)..][1..])
            .Where(path => !path.EndsWith(".md", StringComparison.Ordinal) && !path.Contains("/docs/images/", StringComparison.Ordinal))
            .Should().BeEquivalentTo(Contents[name]);
        listed.Where(line => line.Contains("/usr/bin/gale", StringComparison.Ordinal))
            .Should().OnlyContain(line => line.StartsWith("-rwxr-xr-x"));
    }

    [Theory]
    [MemberData(nameof(Packages))]
    public async Task Package_OfEachName_IsOfTheVersionThatItsExecutableReports(string name)
    {
        var told = await Command.SucceedAsync(Path.Combine(packages.Tree, "usr/bin", name), "--version");
        var version = (await Command.SucceedAsync("dpkg-deb", "-f", packages.Deb(name), "Version")).Trim();

        told.Should().MatchRegex($@"\b{Regex.Escape(version.Split('+')[0])}\b");
    }

    [Theory]
    [InlineData("gale-lb", "/etc/gale-lb/lb.toml")]
    [InlineData("gale-node", "/etc/gale-node/node.toml")]
    [InlineData("gale-kube", "/etc/gale-kube/example.toml")]
    public async Task Configuration_OfAPackage_IsAConfFileThatPasses(string name, string file)
    {
        (await Command.SucceedAsync("dpkg-deb", "-I", packages.Deb(name), "conffiles")).Should().Be($"{file}\n");

        var result = await Command.RunAsync(Repository.Binary(name), "--config", packages.Tree + file, "--check-config");

        result.ExitCode.Should().Be(0, result.ToString());
    }

    [Theory]
    [InlineData("gale-lb", "10", "CAP_BPF CAP_NET_ADMIN CAP_NET_RAW CAP_PERFMON")]
    [InlineData("gale-node", "10", "")]
    [InlineData("gale-kube@", null, "")]
    public async Task Unit_OfAService_StartsWhatIsPackagedAsItsOwnUser(string file, string? watchdog, string capabilities)
    {
        var (unit, name) = (Unit(file), file.TrimEnd('@'));

        unit["Type"].Should().Equal("notify");
        (unit.GetValueOrDefault("WatchdogSec")?.Single()).Should().Be(watchdog);
        unit["User"].Should().Equal(name);
        unit["AmbientCapabilities"].Should().Equal(capabilities);
        unit["CapabilityBoundingSet"].Should().Equal(capabilities);
        unit["NoNewPrivileges"].Should().Equal("yes");
        unit["ProtectSystem"].Should().Equal("strict");
        unit["RestartPreventExitStatus"].Should().Equal("2");
        File.ReadAllText(Path.Combine(packages.Tree, $"usr/lib/sysusers.d/{name}.conf")).Should().Contain($"u {name} ");

        // Run the command of the unit file from the unpacked tree, but only to check its configuration.
        var words = unit["ExecStart"].Should().ContainSingle().Which.Replace("%i", "example", StringComparison.Ordinal).Split(' ');
        words[0].Should().Be($"/usr/bin/{name}");
        var arguments = words[1..].Select(word => word[0] == '/' ? packages.Tree + word : word);
        var result = await Command.RunAsync(packages.Tree + words[0], [.. arguments, "--check-config"]);
        result.ExitCode.Should().Be(0, result.ToString());
    }

    /// <summary>Ubuntu 22.04 has no libbpf 1.</summary>
    [RootFact]
    public async Task Program_WithoutLibbpf_LoadsPacketPrograms() => await Command.SucceedAsync(
        "unshare", "--mount", "sh", "-ec",
        """: >"$0/empty"; mount --bind "$0/empty" "/usr/lib/$(uname -m)-linux-gnu/libbpf.so.1"; "$1" --check-machine""",
        packages.Directory, Path.Combine(packages.Tree, "usr/bin/gale-lb"));

    [Fact]
    public void Unit_OfGaleLb_SeesThePinPathThatItsConfigurationHas()
    {
        var pinPath = PinPath().Match(File.ReadAllText(Path.Combine(packages.Tree, "etc/gale-lb/lb.toml"))).Groups["path"].Value;

        Unit("gale-lb")["BindPaths"].Should().Equal([$"-{pinPath}"], "a witness starts without it");
        Unit("gale-lb")["Requires"].Should().Equal("gale-lb-pins.service");
        Unit("gale-lb-pins")["StartLimitIntervalSec"].Should().Equal(Unit("gale-lb")["StartLimitIntervalSec"], "it is started as often");
        Unit("gale-lb-pins")["ExecStart"].Where(command => command.Contains("/sys/fs/bpf", StringComparison.Ordinal))
            .Should().Equal($"-/bin/mkdir -p -m 0700 {pinPath}", $"-/bin/chown -R gale-lb:gale-lb {pinPath}");
    }

    [Theory]
    [MemberData(nameof(Packages))]
    public async Task Package_OfEachName_HasThePagesThatMessagesAndFilesName(string name)
    {
        var lines = await Command.SucceedAsync(
            "bash", "-ec",
            """cd "$0"; grep -rhI docs/ src configs eng --exclude=*.md --exclude-dir={bin,obj} | grep -v '^ *//' | grep -oE "$1" """,
            Repository.Root, @"docs/[a-z/-]+\.md");
        var named = lines.Split('\n', StringSplitOptions.RemoveEmptyEntries).Distinct().ToList();

        named.Should().Contain("docs/operations/checks.md");
        named.Should().OnlyContain(page => File.Exists(Path.Combine(packages.Tree, "usr/share/doc", name, page)));
    }

    [Fact]
    public void Manual_AsInstalled_HasTheTargetOfEveryLinkAndPicture()
    {
        var pages = Directory.GetFiles(Path.Combine(packages.Tree, "usr/share/doc/galectl"), "*.md", SearchOption.AllDirectories);

        var targets = pages.SelectMany(
            page => File.ReadAllText(page).Split("](").Skip(1).Select(rest => rest.Split(')', '#')[0]).Where(link => !link.Contains(':')),
            (page, link) => Path.GetFullPath(link.Length == 0 ? page : link, Path.GetDirectoryName(page)!)).ToList();

        targets.Should().Contain(target => target.EndsWith(".png", StringComparison.Ordinal));
        targets.Where(target => !Path.Exists(target)).Should().BeEmpty();
    }

    [Fact]
    public async Task Manual_OfGalectl_NamesEveryCommand()
    {
        var page = await Command.SucceedAsync("zcat", Path.Combine(packages.Tree, "usr/share/man/man1/galectl.1.gz"));
        var help = await Command.SucceedAsync(Repository.Binary("galectl"), "--help");
        var commands = help.Split('\n').Where(line => line is [' ', ' ', >= 'a', ..])
            .Select(line => line.Trim().Split(' ')[0]).Where(word => word != "completion").ToList();

        var described = page.Split('\n').Where(line => line.StartsWith(".It Cm ", StringComparison.Ordinal))
            .SelectMany(line => line.Split(' ')).ToHashSet();

        commands.Should().Contain("status").And.BeSubsetOf(described);
    }

    [Theory]
    [InlineData("gale-lb", "checks_timeout", "pin_path", "udp_one_way")]
    [InlineData("gale-node", "service_port", "exec", "node_token_file")]
    [InlineData("gale-kube", "kubeconfig", "pools", "ca_file")]
    public async Task Manual_OfAConfiguration_NamesItsKeys(string name, params string[] keys)
    {
        var page = await Command.SucceedAsync("zcat", Path.Combine(packages.Tree, $"usr/share/man/man5/{name}.toml.5.gz"));

        keys.Should().OnlyContain(key => page.Contains($"\n.It Ic {key}\n", StringComparison.Ordinal));
        page.Should().NotContainAny("`", "**", "| ");
    }

    /// <summary>Returns the settings of a unit file by name, in the order of their lines.</summary>
    private Dictionary<string, List<string>> Unit(string name) =>
        File.ReadLines(Path.Combine(packages.Tree, $"usr/lib/systemd/system/{name}.service"))
            .Where(line => line.Contains('=', StringComparison.Ordinal) && line[0] != '#')
            .Select(line => line.Split('=', 2))
            .GroupBy(pair => pair[0], pair => pair[1], StringComparer.Ordinal)
            .ToDictionary(group => group.Key, group => group.ToList(), StringComparer.Ordinal);

    [GeneratedRegex("""^(# )?pin_path = "(?<path>[^"]+)"$""", RegexOptions.Multiline | RegexOptions.ExplicitCapture, Timeout.Infinite)]
    private static partial Regex PinPath();
}
