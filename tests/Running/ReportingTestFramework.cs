using System.Reflection;
using Xunit.Abstractions;
using Xunit.Sdk;

namespace GaleLb;

/// <summary>
/// Runs tests as xunit does, and also reports the start and the result of each one to tests/scripts/run.py. Directory.Build.props
/// selects it for every test project, and links this directory.
/// </summary>
public class ReportingTestFramework(IMessageSink diagnostics) : XunitTestFramework(diagnostics)
{
    protected override ITestFrameworkExecutor CreateExecutor(AssemblyName assemblyName) => new Executor(this, assemblyName);

    /// <summary>Creates what runs the tests of an assembly.</summary>
    protected virtual XunitTestAssemblyRunner CreateRunner(
        ITestAssembly assembly, IEnumerable<IXunitTestCase> cases, IMessageSink diagnostics, IMessageSink results,
        ITestFrameworkExecutionOptions options) =>
        new ShufflingRunner(assembly, cases, diagnostics, results, options);

    private sealed class Executor(ReportingTestFramework framework, AssemblyName assembly)
        : XunitTestFrameworkExecutor(assembly, framework.SourceInformationProvider, framework.DiagnosticMessageSink)
    {
        protected override async void RunTestCases(
            IEnumerable<IXunitTestCase> testCases, IMessageSink executionMessageSink, ITestFrameworkExecutionOptions executionOptions)
        {
            var cases = testCases.ToList();
            using var report = TestReport.Open(cases, executionMessageSink);
            using var runner = framework.CreateRunner(TestAssembly, cases, DiagnosticMessageSink, report, executionOptions);
            await runner.RunAsync();
        }
    }
}
