using System.Text.RegularExpressions;

namespace GaleLb.E2E.Tests.Installation;

/// <summary>Tests the playbooks with the inventories in the repository. The suite in e2e/hosts tests them on real hosts.</summary>
public sealed partial class InventoryTests
{
    [NeedsAnsibleTheory]
    [InlineData("e2e-hosts.ini")]
    [InlineData("proxmox-hosts.ini")]
    public async Task Inventory_OfTheRepository_HasThreeHostsForEachPlay(string inventory)
    {
        var listed = await Command.SucceedAsync(
            "env", "-C", Path.Combine(Repository.Root, "ansible"), "ansible-playbook", "--list-hosts", "-i", inventory, "playbooks/lb.yml",
            "playbooks/node.yml");

        Hosts().Matches(listed).Select(match => match.Groups["count"].Value)
            .Should().HaveCount(7).And.OnlyContain(count => count == "3", listed);
    }

    [GeneratedRegex(@"hosts \((?<count>\d+)\):", RegexOptions.ExplicitCapture, Timeout.Infinite)]
    private static partial Regex Hosts();

    /// <summary>Skips a test if Ansible is not installed.</summary>
    [AttributeUsage(AttributeTargets.Method)]
    private sealed class NeedsAnsibleTheoryAttribute : TheoryAttribute
    {
        public NeedsAnsibleTheoryAttribute()
        {
            if (!File.Exists("/usr/bin/ansible-playbook"))
            {
                Skip = "ansible-playbook is not installed: apt-get install ansible-core";
            }
        }
    }
}
