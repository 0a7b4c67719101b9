using System.Text.Json;
using Xunit.Abstractions;

namespace GaleLb;

/// <summary>
/// Passes the messages of a test run on. If GALE_TEST_REPORTS names a directory, it also writes them there, one JSON object a line, into a
/// file named after the assembly.
/// </summary>
internal sealed class TestReport : LongLivedMarshalByRefObject, IMessageSink, IDisposable
{
    private readonly IMessageSink _next;
    private readonly StreamWriter? _file;

    private TestReport(IMessageSink next, StreamWriter? file) => (_next, _file) = (next, file);

    public static TestReport Open(IReadOnlyCollection<ITestCase> cases, IMessageSink next)
    {
        if (Environment.GetEnvironmentVariable("GALE_TEST_REPORTS") is not { Length: > 0 } directory)
        {
            return new(next, file: null);
        }

        var path = Path.Combine(directory, typeof(TestReport).Assembly.GetName().Name!);
        TestReport report = new(next, new StreamWriter(path, append: true) { AutoFlush = true });
        report.Write("planned", count: cases.Count);
        return report;
    }

    public bool OnMessage(IMessageSinkMessage message)
    {
        switch (message)
        {
            case ITestStarting test:
                Write("started", test);
                break;
            case ITestPassed test:
                Write("passed", test);
                break;
            case ITestSkipped test:
                Write("skipped", test, test.Reason);
                break;
            case ITestFailed test:
                Write("failed", test, Text(test));
                break;

            // These belong to no single test, but the run has failed.
            case ITestClassCleanupFailure cleanup:
                Write("failed", $"{cleanup.TestClass.Class.Name} (cleanup)", text: Text(cleanup));
                break;
            case ITestCollectionCleanupFailure cleanup:
                Write("failed", $"{cleanup.TestCollection.DisplayName} (cleanup)", text: Text(cleanup));
                break;
            case ITestAssemblyCleanupFailure cleanup:
                Write("failed", "cleanup of the assembly", text: Text(cleanup));
                break;
            case IErrorMessage error:
                Write("failed", "the test runner", text: Text(error));
                break;
        }

        return _next.OnMessage(message);
    }

    public void Dispose() => _file?.Dispose();

    /// <summary>The messages, and the lines of the stack that have a source file.</summary>
    private static string Text(IFailureInformation failure) => string.Join(
        '\n', failure.Messages.Zip(failure.StackTraces, (message, trace) =>
        string.Join(
            '\n',
            [message, .. (trace ?? "").Split('\n').Where(
                line => line.Contains(":line ", StringComparison.Ordinal) && !line.Contains(" Xunit.", StringComparison.Ordinal))])));

    private void Write(string what, ITestMessage message, string text = "") =>
        Write(
            what, message.Test.DisplayName, $"{message.TestClass.Class.Name}.{message.TestMethod.Method.Name}", text,
            seconds: (message as ITestResultMessage)?.ExecutionTime ?? 0);

    private void Write(string what, string name = "", string method = "", string text = "", int count = 0, decimal seconds = 0)
    {
        if (_file is not null)
        {
            lock (_file)
            {
                _file.WriteLine(JsonSerializer.Serialize(new { what, name, method, text, count, seconds }));
            }
        }
    }
}
