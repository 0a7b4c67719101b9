using System.Diagnostics;
using System.Text.Json;

namespace GaleLb.Cli.Tests.Import;

/// <summary>Files of keepalived that only move addresses.</summary>
public sealed class KeepalivedFloatingTests
{
    private const string Unicast = "unicast_src_ip 10.0.0.1\nunicast_peer { 10.0.0.2 }\n";

    [Fact]
    public async Task Import_Pair_WritesAWitnessAndNoServices()
    {
        ImportedFiles files = await ImportAsync(Script("script 'pidof dnsmasq'") + Instance(Unicast + "state MASTER\ntrack_script { s }"));

        files.Run.Output.Should().Contain("""{ ip = "10.0.0.2", port = 9090 }, { ip = "192.0.2.1", port = 9090, role = "witness" }]""");
        files.Run.Output.Should().NotContainAny("services", "source_addresses").And.EndWith("""
            [[floating]]
            name = "front"
            addresses = ["10.0.0.50"]
            prefer = ["10.0.0.1", "10.0.0.2"]
            process = "dnsmasq"
            check = { interval = "1s", rise = 1, fall = 1 }

            """);
        files.ShouldHaveNotes("4: advert_int: *all addresses", "4: to do: prefer", "4: to do: a pair");
    }

    [Theory]
    [InlineData("script '/bin/systemctl is-active --quiet vpn@a'", "unit = \"vpn@a\"")]
    [InlineData("script 'killall -0 named'", "process = \"named\"")]
    [InlineData("script 'pgrep -x named'", "process = \"named\"")]
    [InlineData("script 'pgrep named'", """exec = ["/usr/bin/env", "--", "pgrep", "named"]""")]
    [InlineData("script '/opt/pidof a'", """exec = ["/opt/pidof", "a"]""")]
    [InlineData("script '/bin/systemctl is-active a*'", """exec = ["/bin/systemctl", "is-active", "a*"]""")]
    [InlineData("script \"/c 'a b' %{x}\"", """exec = ["/c", "a b", "%{x}"]""")]
    [InlineData("script '</dev/tcp/::1/53'", """exec = ["/bin/bash", "-c", "</dev/tcp/::1/53"]""")]
    [InlineData("script /c\nuser ann :staff", """exec = ["/usr/sbin/runuser", "-u", "ann", "-g", "staff", "--", "/c"]""")]
    [InlineData("script /c }\nglobal_defs { script_user bo", """exec = ["/usr/sbin/runuser", "-u", "bo", "--", "/c"]""")]
    [InlineData("script '/bin/pidof a'\nweight 0 reverse", """exec = ["/bin/sh", "-c", "! /bin/pidof a"]""")]
    [InlineData("script /c\nweight -5", "if_all_fail = \"keep\"")]
    [InlineData("script /c\ninterval 7\nfall 4", """check = { interval = "7s", timeout = "7s", rise = 1, fall = 4 }""")]
    public async Task Import_Script_BecomesACheck(string script, string line) =>
        (await ImportAsync(Script(script) + Instance("track_script { s }"))).Run.Lines.Should().Contain(line);

    [Fact]
    public async Task Import_ScriptWithTheAddressOfItsMachine_HasANote() =>
        (await ImportAsync(Script("script '/bin/curl http://10.0.0.1:8008/'") + Instance(Unicast + "track_script { s }")))
            .Run.Error.Should().Contain("10.0.0.1: each replica runs this program");

    [Theory]
    [InlineData("process nfsd", "process = \"nfsd\"")]
    [InlineData("process /a b.c", """exec = ["/usr/bin/pgrep", "-f", "^/a b\\.c$"]""")]
    [InlineData("process /a\nfull_command", """exec = ["/usr/bin/pgrep", "-f", "^/a( |$)"]""")]
    public async Task Import_Process_BecomesACheck(string process, string line) =>
        (await ImportAsync($"vrrp_track_process p {{ {process} }}\n" + Instance("track_process { p }"))).Run.Lines.Should().Contain(line);

    [Theory]
    [InlineData("nopreempt", "failback = false")]
    [InlineData("notify_backup /b\ntrack_script { s } }\nvrrp_script s { script /c", "wait_after_failure = false")]
    [InlineData(Unicast + "priority 90", """prefer = ["10.0.0.2", "10.0.0.1"]""")]
    [InlineData("priority 120\nunicast_peer { 10.0.0.2\n10.0.0.3 }", """prefer = ["192.0.2.1", "10.0.0.2", "10.0.0.3"]""")]
    [InlineData("notify '/n a'", """on_release = ["/n", "a", "INSTANCE", "front", "BACKUP", "100"]""")]
    [InlineData("notify /n\nnotify_master /m", """on_hold = ["/bin/sh", "-c", "/m; /n INSTANCE front MASTER 100"]""")]
    [InlineData(
        "track_script { a\nb } }\nvrrp_script a { script /a }\nvrrp_script b { script /b\ninterval 9",
        """check = { interval = "1s", timeout = "9s", rise = 1, fall = 1 }""")]
    [InlineData("notify_stop /s\nnotify_fault /f", """on_release = ["/f"]""")]
    public async Task Import_Setting_IsConverted(string lines, string line) =>
        (await ImportAsync(Instance(lines))).Run.Lines.Should().Contain(line);

    [Theory]
    [InlineData("state MASTER\nnopreempt", "nopreempt: keepalived ignores")]
    [InlineData("preempt_delay 9", "preempt_delay: *failback = false")]
    [InlineData("preempt_delay 9\ntrack_script { s }", "preempt_delay: *set failback = false*rise = 10 *10s of outage")]
    [InlineData("preempt_delay 300\ntrack_script { s }", "preempt_delay: *failback = false")]
    [InlineData("notify_backup /b\ntrack_script { s }", "wait_after_failure: *shared disk")]
    [InlineData("dont_track_primary", "dont_track_primary: *link")]
    [InlineData("garp_master_refresh 1", "garp_master_refresh: *every 10 s")]
    [InlineData("}\nglobal_defs { vrrp_startup_delay 5", "vrrp_startup_delay: a replica")]
    [InlineData("}\nglobal_defs { vrrp_strict", "vrrp_strict: *accepts")]
    [InlineData("}\nglobal_defs { enable_snmp_vrrp", "enable_snmp_vrrp: *metrics")]
    [InlineData("track_script { t } }\nvrrp_script t { script /t\ninit_fail", "init_fail: after a start")]
    [InlineData("track_interface { eth1 }", "track_interface: *exec")]
    [InlineData("track_file { f }", "track_file: *exec")]
    [InlineData("strict_mode", "strict_mode: *accepts")]
    [InlineData("garp_extra_if all 5", "garp_extra_if: *every 10 s")]
    [InlineData("}\nglobal_defs { vrrp_garp_extra_if 5", "vrrp_garp_extra_if: *every 10 s")]
    [InlineData("}\nglobal_defs { vrrp_garp_interval 1", "vrrp_garp_interval: *every 10 s")]
    [InlineData("}\nglobal_defs { vrrp_rt_priority 50", "vrrp_rt_priority: *failover_time")]
    [InlineData(
        "track_script { t }\ntrack_process { p } }\nvrrp_track_process p { process a }\nvrrp_script t { script /t\ninterval 10\nfall 3",
        "t: all checks *fails after 3s instead of 30s")]
    [InlineData("use_vmac_addr", "use_vmac_addr: the MAC")]
    [InlineData("use_vmac", "use_vmac: ")]
    [InlineData("virtual_routes { default via 10.0.0.9 }", "virtual_routes: *permanent")]
    [InlineData("virtual_ipaddress { 10.0.0.51 dev eth0 label eth0:a }", "label eth0:a: ")]
    [InlineData("virtual_ipaddress { 10.7.0.1/16 }", "to do: 10.7.0.0/16: ")]
    [InlineData("virtual_ipaddress { 10.0.0.1 }", "must be resolved: *machine's own")]
    [InlineData("notify_backup /b\nnotify_fault /f", "to do: notify_fault: this was left out")]
    [InlineData("notify_master /m\ntrack_script { s }", "to do: *start_time")]
    [InlineData("notify_fault 'pkill keepalived'", "must be resolved: *acts on keepalived")]
    [InlineData("notify_master '/a || /b'", "must be resolved: *no shell")]
    [InlineData("notify", "must be resolved: notify: expected a program")]
    [InlineData("track_script { t }", "must be resolved: t: there is no vrrp_script")]
    [InlineData("track_script s", "must be resolved: *in braces")]
    [InlineData("no_accept", "must be resolved: no_accept")]
    [InlineData("magic", "must be resolved: magic")]
    public async Task Import_Difference_IsNoted(string lines, string note) =>
        (await ImportAsync(Script("script /c") + Instance(Unicast + lines))).Notes.Should().ContainMatch($"*: {note}*");

    [Theory]
    [InlineData("strict_mode off", "strict_mode")]
    [InlineData("notify_backup /b", "wait_after_failure")]
    [InlineData("preempt_delay 9\nnotify_master /m\ntrack_script { s }", "set rise")]
    public async Task Import_SettingWithoutEffect_IsNotMentioned(string lines, string absent)
    {
        ImportedFiles files = await ImportAsync(Script("script /c") + Instance(lines));

        (files.Run.Output + files.Run.Error).Should().NotContain(absent);
    }

    [Theory]
    [InlineData("mcast_src_ip 10.0.0.1", "mcast_src_ip 10.0.0.2", "10.0.0")]
    [InlineData("unicast_peer { 10.0.0.2 }", "unicast_peer { 10.0.0.1 }", "10.0.0")]
    [InlineData("", "", "192.0.2")]
    public async Task Import_BothMachines_FollowsTheHigherPriority(string first, string second, string net)
    {
        GalectlRun run = await ImportedFiles.RunAsync(
            ["a", "b"], ("a", Script("script /a") + Instance($"{first}\npriority 20\ntrack_script {{ s }}")),
            ("b", Script("script /b") + Instance($"{second}\npriority 30\ntrack_script {{ s }}")));

        run.Lines.Should().Contain([$"prefer = [\"{net}.2\", \"{net}.1\"]", "exec = [\"/b\"]"]).And.ContainSingle(l => l == "[[floating]]");
        run.Error.Should().Match("*a:4: to do: exec: *this one has [\"/a\"]*");
    }

    [Fact]
    public async Task Import_SyncGroup_BecomesOneSection()
    {
        ImportedFiles files = await ImportAsync(Script("script /c") + Instance("track_script { s weight 3 }")
            + "vrrp_instance six { virtual_ipaddress { fd00::50 } }\nvrrp_sync_group both { group { front\nsix }\nnotify /n }");

        files.Run.Lines.Should().Contain(
            ["""addresses = ["10.0.0.50", "fd00::50"]""", """on_hold = ["/n", "GROUP", "both", "MASTER", "0"]"""]);
        files.Run.Output.Should().NotContain("exec");
        files.Notes.Should().ContainMatch("*s: this was left out, as keepalived ignores*");
    }

    [Fact]
    public async Task Import_SeveralScripts_KeepsTheirArgumentsAsText()
    {
        ImportedFiles files = await ImportAsync(Script("""script "echo \"it's  $HOME\" * `id`;x" """)
            + "vrrp_script t { script false }\n" + Instance("track_script { s\nt }"));
        string line = files.Run.Output.Split('\n').Single(one => one.StartsWith("exec = ", StringComparison.Ordinal));
        using JsonDocument list = JsonDocument.Parse(line["exec = ".Length..]);
        string[] exec = [.. list.RootElement.EnumerateArray().Select(word => word.ToString())];

        using Process shell = Process.Start(
            new ProcessStartInfo(exec[0], exec[1..]) { UseShellExecute = false, RedirectStandardOutput = true })!;

        (await shell.StandardOutput.ReadToEndAsync()).Should().Be("it's  $HOME * `id`;x\n");
        await shell.WaitForExitAsync();
        shell.ExitCode.Should().Be(1);
    }

    [Theory]
    [InlineData("", "3.6s", "applies to all addresses")]
    [InlineData("advert_int 2", "6.6s", "waited 6.6s")]
    [InlineData("advert_int 0.1", "3.6s", "only whole seconds, so keepalived used 1s")]
    [InlineData("advert_int 2.5", "9.6s", "only whole seconds, so keepalived used 3s")]
    [InlineData("advert_int 2\nversion 3", "7.2s", "waited 7.2s")]
    [InlineData("advert_int 2\nversion 4", "6.6s", "expected 2 or 3")]
    [InlineData("advert_int 2\n}\nglobal_defs { vrrp_version 3", "7.2s", "waited 7.2s")]
    [InlineData("advert_int 2\nversion 2\n}\nglobal_defs { vrrp_version 3", "6.6s", "waited 6.6s")]
    [InlineData("advert_int 2\nvirtual_ipaddress_excluded { fd00::50/64 }", "6.6s", "waited 6.6s")]
    [InlineData("}\nvrrp_instance six {\nadvert_int 2\nvirtual_ipaddress { fd00::50/64 }", "7.2s", "waited 7.2s")]
    [InlineData("}\nvrrp_instance six {\nadvert_int 2\nnative_ipv6\nvirtual_ipaddress_excluded { fd00::50/64 }", "7.2s", "waited 7.2s")]
    [InlineData("advert_int 0.55\nversion 3", "1.98s", "waited 1.98s")]
    [InlineData("advert_int 0.1\nversion 3", "0.55s", "never stall")]
    [InlineData("advert_int 5", "10s", "the longest possible")]
    [InlineData("advert_int 0", "3.6s", "expected seconds")]
    [InlineData("advert_int -Infinity", "3.6s", "expected seconds")]
    [InlineData("down_timer_adverts 5", "5.6s", "waited 5.6s")]
    [InlineData("down_timer_adverts 0", "3.6s", "expected a number")]
    [InlineData("}\nglobal_defs { vrrp_down_timer_adverts 2", "2.6s", "waited 2.6s")]
    public async Task Import_Advertisements_GiveTheFailoverTime(string lines, string time, string note)
    {
        ImportedFiles files = await ImportAsync(Instance(lines));

        files.Run.Lines.Should().Contain($"failover_time = \"{time}\"");
        files.Run.Error.Should().Contain(note).And.NotContain("must be resolved");
    }

    [Fact]
    public async Task Import_FilesWithDifferentIntervals_FollowsTheLongest() =>
        (await ImportedFiles.RunAsync(["a", "b"], ("a", Instance("priority 200")), ("b", Instance("advert_int 2"))))
            .Lines.Should().Contain("failover_time = \"6.6s\"");

    [Theory]
    [InlineData("exit 0", "script FILE", "does not begin with", "stops keepalived")]
    [InlineData("exit 0", "script FILE\nuser ann", "only by root", "#!")]
    [InlineData("exit 0", "script FILE\nweight 0 reverse", "only by root", "#!")]
    [InlineData("#!/bin/sh\npidof a || systemctl stop keepalived", "script FILE", "line 2 of ", "#!")]
    [InlineData("/etc/init.d/keepalived stop", "script '/bin/sh FILE'", "line 1 of ", "#!")]
    [InlineData("#!/bin/sh\n# pkill keepalived\n/etc/keepalived/vpn stop", "script FILE", "only by root", "stops keepalived")]
    [InlineData("#!/bin/\u001bsh\n", "script FILE", "no full path of an interpreter", "needs the interpreter")]
    [InlineData("#!/bin/sh\r\n", "script FILE", "carriage return", "interpreter")]
    [InlineData("#!/usr/bin/env sh\r\n", "script FILE", "carriage return", "interpreter")]
    [InlineData("#!/missing/sh -e\n", "script FILE", "/missing/sh, which was not found on this machine", "first line")]
    [InlineData("#!\n", "script FILE", "no full path", "not found")]
    [InlineData("#! /bin/sh\t-e\n", "script FILE", "only by root", "interpreter")]
    [InlineData("#!/bin/sh\n# a\r\n", "script FILE", "only by root", "carriage return")]
    [InlineData("", "script FILE.missing", "a script must begin with", "does not begin with")]
    [InlineData("", "script FILE.missing", "if it stops keepalived", "line 1 of ")]
    [InlineData("exit 0", "script '/usr/bin/env FILE'", "has not read this program", "line 1 of ")]
    [InlineData("", "script '/usr/bin/env true'", "only by root", "has not read this program")]
    public async Task Import_ScriptFile_GetsOnlyTheNotesThatApply(string content, string lines, string expected, string absent)
    {
        string directory = Directory.CreateTempSubdirectory("galelb-script-").FullName, path = Path.Combine(directory, "check");
        try
        {
            await File.WriteAllTextAsync(path, content);
            string script = Script(lines.Replace("FILE", path, StringComparison.Ordinal));

            ImportedFiles files = await ImportAsync(script + Instance("track_script { s }"));

            files.Run.Error.Should().Contain(expected).And.NotContainAny(absent, "must be resolved");
        }
        finally
        {
            Directory.Delete(directory, recursive: true);
        }
    }

    [Fact]
    public async Task Import_AddressOnAnotherDevice_KeepsTheQuorumOnTheInstancesInterface() =>
        (await ImportAsync("vrrp_instance a {\ninterface ens3\nvirtual_ipaddress { 10.9.0.5 dev ens4 }\n}"))
            .Run.Lines.Should().Contain(["net_interface_private = \"ens3\"", "net_interface_public = \"ens4\""]);

    [Fact]
    public async Task Import_IntervalAboveADay_MustBeResolved() =>
        (await ImportAsync(Script("script 'pidof a'\ninterval 86401") + Instance("track_script { s }")))
            .Run.Error.Should().Contain("must be resolved: interval 86401: ");

    private static string Script(string lines) => $"vrrp_script s {{\n{lines}\n}}\n";

    private static string Instance(string lines) => $"vrrp_instance front {{\nvirtual_ipaddress {{ 10.0.0.50/24 }}\n{lines}\n}}\n";

    private static Task<ImportedFiles> ImportAsync(string file) => ImportedFiles.OfAsync(("keepalived.conf", file));
}
